// Subscribers in the test kit. typescript_test.py says where the broker is.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  define, defineEntity, describe, Rejected, shape, type SubscribedEvent, Worker,
} from "shardbus";
import { Cluster } from "shardbus/testing";
import { OLD_FEATURES, ScriptedNode } from "./scripted-node.js";

const PATIENT = { timeoutMs: 60_000 };

const payers = define("payer", {
  shards: 2,
  state: { count: 0 },
  events: { Paid: { amount: 0n }, Frozen: {} },
  apply(state) { state.count++; },
  payloadShapes: { pay: shape.list(0n) },
  handlers: {
    pay(self, amounts) {
      for (const amount of amounts) {
        self.emit(amount ? { $type: "Paid", amount } : { $type: "Frozen" });
      }
    },
    erase(self) { self.erase(); },
  },
});

async function pay(cluster: Cluster, id: string, ...amounts: bigint[]): Promise<void> {
  await cluster.entity(payers, id).ask("pay", amounts, PATIENT);
  await cluster.settle();
}

const lines = (cluster: Cluster, id: string) =>
  cluster.entity("statement", id).ask("get", null, PATIENT);

await test("a subscriber catches up, and then gets new events and notices", async () => {
  const items: SubscribedEvent[] = [];
  const statements = define("statement", {
    shards: 2,
    state: { lines: shape.list("") },
    subscribes: {
      payer: {
        events: payers,
        async onEvent(self, item) {
          items.push(await Promise.resolve(item));
          if (item.event.$type === "Paid") self.state.lines.push(`${item.event.amount * 10n}`);
        },
        onNotice(self, { kind, source }) { self.state.lines.push(`${kind} ${source}`); },
      },
    },
    queries: { get: (self) => self.state.lines },
  });
  await using cluster = await Cluster.start([payers], PATIENT);
  await pay(cluster, "ann", 1n, 2n);
  await cluster.deploy([payers, statements]);
  await cluster.settle();
  assert.deepEqual(await lines(cluster, "ann"), ["10", "20"]);
  await pay(cluster, "ann", 3n);
  const ann = cluster.entity(payers, "ann");
  assert.deepEqual(items, (await ann.history(PATIENT)).map((item) =>
    ({ ...item, source: "ann", sourceBytes: new TextEncoder().encode("ann") })));
  await ann.ask("erase", undefined, PATIENT);
  await cluster.settle();
  assert.deepEqual(await lines(cluster, "ann"), ["10", "20", "30", "erased ann"]);
  for (const method of ["on_payer_event", "on_payer_notice"]) {
    await assert.rejects(cluster.entity("statement", "ann").ask(method, 5, PATIENT),
      { code: "invalid_argument" });
  }
});

await test("a failure, a rejection or an unknown kind holds up only its source", async () => {
  const errors = new Map([[13n, new Error("unlucky")], [14n, new Rejected("unlucky")]]);
  const older = defineEntity("statement", {
    shards: 2,
    persistence: "state",
    state: () => ({ amounts: [] as number[] }),
    subscribes: {
      payer: {
        events: { Paid: { amount: 0n } },
        to: "all",
        onEvent(self, { event }) {
          self.state.amounts.push(Number(event.amount));
          if (errors.has(event.amount)) throw errors.get(event.amount)!;
        },
      },
    },
    queries: { get: (self) => self.state.amounts },
  });
  await using cluster = await Cluster.start([payers, older], PATIENT);
  await pay(cluster, "fails", 1n, 13n, 2n);
  await pay(cluster, "rejects", 14n, 3n);
  await pay(cluster, "unknown", 0n, 4n);
  await pay(cluster, "works", 5n);
  assert.deepEqual(await lines(cluster, "all"), [1, 5]);
  for (const amount of [13n, 14n]) {
    errors.delete(amount);
    await cluster.advance(600_000);
  }
  assert.deepEqual(await lines(cluster, "all"), [1, 5, 13, 2, 14, 3]);
});

const onEvent = () => undefined;

await test("the options are described, and bad ones are refused", () => {
  const declare = (options: object, others = {}) =>
    define("t", { ...others, subscribes: { a: { onEvent, ...options } } });
  assert.deepEqual(describe(declare({ after: "now", buckets: 4 })).t!.subscriptions,
    { a: { method: "on_a_event", after: "now", buckets: 4 } });
  for (const [message, options, others] of [
    [/after is '5'/, { after: 5 }], [/buckets is 0/, { buckets: 0 }], [/to is 1/, { to: 1 }],
    [/remove one/, { to: "", buckets: 2 }], [/'bucket'/, { bucket: 2 }],
    [/onEvent is undefined/, { onEvent: undefined }], [/onNotice is 'x'/, { onNotice: "x" }],
    [/a type named a/, { events: payers }], [/needs state/, {}, { persistence: "none" }],
    [/on_a_event/, {}, { handlers: { on_a_event: onEvent } }],
  ] as [RegExp, object, object?][]) {
    assert.throws(() => declare(options, others), { code: "invalid_argument", message });
  }
  const ownData: object = { subscribes: ["news"] };
  assert.equal(describe(defineEntity("t", ownData)).t!.subscriptions, undefined);
});

await test("neither a large description nor an older node drops a subscription", async (t) => {
  const node = await ScriptedNode.start(t);
  const start = async (methods: number) => Worker.start(node.address, [defineEntity("t", {
    persistence: "state", state: () => 0, subscribes: { a: { onEvent } },
    handlers: Object.fromEntries(
      Array.from({ length: methods }, (_, index) => [String(index).padEnd(120, "m"), onEvent])),
  })], PATIENT);
  await assert.rejects(start(600), { message: /size of the description of t/ });
  await Promise.all([assert.rejects(start(0), { code: "version_mismatch" }),
    node.accept({ features: [...OLD_FEATURES, "durable"] })]);
});

await test("readers that have the source's definition upgrade its events", async () => {
  const order = (version: number, upgradeEvent?: (event: { amount: number }) => unknown) =>
    define("order", {
      shards: 1,
      version,
      upgradeEvent,
      snapshotEvery: 0,
      state: { sum: 0 },
      events: { Paid: { amount: 0 } },
      apply(state, event) { state.sum += event.amount; },
      payloadShapes: { pay: 0 },
      handlers: { pay(self, amount) { self.emit({ $type: "Paid", amount }); } },
    });
  const euros = order(1);
  const cents = order(2, (event) => ({ ...event, amount: 100 * event.amount }));
  const totals = define("statement", {
    shards: 1,
    state: { amounts: shape.list(0) },
    subscribes: {
      order: { events: cents, onEvent(self, { event }) { self.state.amounts.push(event.amount); } },
    },
    queries: { get: (self) => self.state.amounts },
  });
  await using cluster = await Cluster.start([euros], PATIENT);
  await cluster.entity(euros, "a").ask("pay", 5, PATIENT);
  await cluster.deploy([cents, totals]);
  await cluster.entity(cents, "a").ask("pay", 100, PATIENT);
  await cluster.settle();
  assert.deepEqual(await lines(cluster, "a"), [500, 100]);
  const read = async (type: typeof euros, eventShape?: unknown) =>
    (await cluster.entity(type, "a").history({ ...PATIENT, eventShape }))
      .map(({ version, event }) => [version, (event as { amount: number }).amount]);
  assert.deepEqual(await read(cents), [[2, 500], [2, 100]]);
  assert.deepEqual(await read(cents, shape.variant({ Paid: { amount: 0 } })), [[1, 5], [2, 100]]);
  await assert.rejects(read(euros), { code: "decode_failed", message: /event 2: .*version 2/ });
  await assert.rejects(read(order(2)), { code: "decode_failed", message: /event 1: .*upgradeEv/ });
});
