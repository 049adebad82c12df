// The helper `shardbus/testing`. typescript_test.py says where the broker is.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineEntity } from "shardbus";
import { Cluster } from "shardbus/testing";

const auction = defineEntity("auction", {
  persistence: "state",
  roles: ["eu"],
  state: () => ({ closed: false }),
  handlers: {
    open: (self) => self.setReminder("end", { method: "close", afterMs: 86_400_000 }),
    close: ({ state }) => state.closed = true,
    send: (self, type: string) => self.entity(type, "other").tell("fail", 7),
    fail() { throw new Error("on purpose"); },
    hang: () => new Promise(() => undefined),
  },
  queries: { closed: ({ state }) => state.closed, now: (self) => self.now },
});

await test("the example of the guide", async () => {
  await using cluster = await Cluster.start([auction]);
  const vase = cluster.entity(auction, "vase");
  await vase.ask("open");
  await cluster.advance(86_400_000);
  assert.equal(await vase.ask("closed"), true);
  assert.deepEqual(await vase.ask("now"), await cluster.now());
});

await test("the clock starts where the test says", async () => {
  const startAt = new Date("2020-02-29T23:59:59Z");
  await using cluster = await Cluster.start([auction], { startAt });
  assert.deepEqual(await cluster.entity(auction, "vase").ask("now"), startAt);
  await assert.rejects(Cluster.start([auction], { startAt: new Date(NaN) }), /startAt/);
});

await test("failures are visible, and a stuck handler holds up nothing", async () => {
  const thrown: unknown[] = [];
  await using cluster = await Cluster.start([auction],
    { warn: (_, cause) => thrown.push(cause), flags: ["--log-level=info"] });
  const vase = cluster.entity(auction, "vase");
  await vase.tell("send", "auction");
  await cluster.settle();
  assert.deepEqual((await cluster.deadLetters()).map(({ id, payload }) => [id, payload]),
    [["other", 7]]);
  assert.match(String(thrown), /on purpose/);
  await Promise.all(
    [assert.rejects(vase.ask("hang"), { code: "unknown_outcome" }), cluster.crash()]);
  await assert.rejects(cluster.advance(-1), { code: "invalid_argument" });
  await vase.ask("send", "mailer");
  await vase.tell("hang");
  await assert.rejects(cluster.settle(), { code: "no_such_type" });
});

await test("a broker that cannot start says why", async () => {
  await assert.rejects(Cluster.start([auction], { flags: ["--no-such-flag"] }), /no-such-flag/);
});

const lot = defineEntity("lot", {
  persistence: "state",
  stateShape: { cents: 0n, ends: new Date(0) },
  replyShapes: { exact: 0n },
  state: () => ({ cents: 0n, ends: new Date(0) }),
  storedView: (state) => state,
  handlers: {
    set({ state }, cents: bigint) { state.cents = cents; },
    add({ state }, cents: bigint) { state.cents += cents; },
    typo: (self) => self.entity("lot", "b").tell("wirte"),
  },
  queries: {
    get: ({ state }) => state, exact: ({ state }) => state.cents,
    peek: ({ state }) => state.cents++,
  },
});

await test("common mistakes are reported", async (t) => {
  const warnings: string[] = [];
  await using cluster = await Cluster.start([lot], { warn: (text) => warnings.push(text) });
  const vase = cluster.entity(lot, "vase");
  await vase.ask("typo");
  await cluster.settle();
  await t.test("types say what arrives", async () => {
    // @ts-expect-error without a shape, it may be a number
    const plain: bigint = (await vase.ask("get")).cents;
    const exact: bigint = await vase.ask("exact");
    const asked: { cents: bigint } =
      await vase.ask("get", undefined, { replyShape: { cents: 0n, ends: new Date(0) } });
    const ends: string[] = [];
    for await (const { view } of cluster.client.query(lot)) ends.push(view.ends);
    assert.deepEqual([plain, exact, asked.cents, typeof ends[0]], [0, 0n, 0n, "string"]);
  });
  await t.test("a payload without a shape", async () => {
    await assert.rejects(vase.ask("set", 1n), /payloadShapes/);
    await assert.rejects(vase.ask("add", 1n), /payloadShapes/);
  });
  await t.test("a query that writes", () => assert.rejects(vase.ask("peek"), /changed the state/));
  await t.test("advancing to a date", async () => {
    const end = new Date(Number(await cluster.now()) + 5000);
    await cluster.advance(end);
    assert.deepEqual(await cluster.now(), end);
    await assert.rejects(cluster.advance(new Date(0)), { code: "invalid_argument" });
  });
  await cluster.close();
  assert.match(String(warnings), /1 dead letter.*wirte/);
});

await test("a change that would not be recovered fails, with its method and field", async () => {
  let draws = 0;
  const purse = defineEntity("purse", {
    persistence: "events",
    state: () => ({ inner: { total: 0 }, drawn: 0 }),
    apply(state, amount: number) {
      state.inner.total += amount;
      if (!amount) state.drawn = ++draws;
    },
    handlers: {
      add(self, [direct, amount]: [number, number]) {
        self.state.inner.total += direct;
        self.emit(amount);
      },
    },
    queries: { peek: ({ state }, direct: number) => state.inner.total += direct },
  });
  for (const recover of [true, false]) {
    await using cluster = await Cluster.start([purse], { recover, warn: () => undefined });
    const ann = cluster.entity(purse, "ann");
    for (let count = 0; count < 20; count++) await ann.ask("add", [0, 1]);
    await assert.rejects(ann.ask("add", [5, 1]), /add .*state\.inner\.total/);
    await assert.rejects(ann.ask("add", [0, 0]), /add .*state\.drawn/);
    await assert.rejects(ann.ask("peek", 5), /peek .*state\.inner\.total/);
    assert.equal(await ann.ask("peek", 0), 20);
  }
});

await test("the pipelined enqueues of a client and of a handler are handled in order", async () => {
  const numbers = Array.from({ length: 50 }, (_, number) => number);
  const list = defineEntity("list", {
    persistence: "state",
    state: () => ({ items: [] as number[] }),
    handlers: {
      add: ({ state }, item: number) => state.items.push(item),
      async copy(self, to: string) {
        const other = self.entity("list", to);
        await Promise.all(self.state.items.map((item) => other.enqueue("add", item)));
      },
    },
    queries: { get: ({ state }) => state.items },
  });
  await using cluster = await Cluster.start([list]);
  const first = cluster.entity(list, "first");
  await Promise.all(
    [...numbers.map((number) => first.enqueue("add", number)), first.enqueue("copy", "second")]);
  await cluster.settle();
  assert.deepEqual(await cluster.entity(list, "second").ask("get"), numbers);
});
