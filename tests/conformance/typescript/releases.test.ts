// Two releases of a type take turns on a real broker. typescript_test.py says where that is.

import assert from "node:assert/strict";
import { test } from "node:test";
import { define, defineEntity, describe, pack, shape, Worker } from "shardbus";
import { Cluster } from "shardbus/testing";

const QUIET = { warn: () => undefined };
const HOUR_MS = 3_600_000;

/** Returns once the node lists something that waits for a release. */
async function untilWaiting(cluster: Cluster, type: string): Promise<void> {
  const signal = AbortSignal.timeout(20_000);
  for (;;) {
    const { types } = await cluster.entity("$node", "").ask("releases", { type }, { signal }) as
      { types: [{ waiting: unknown[] }] };
    if (types[0].waiting.length) return;
  }
}

/** Fails unless the node holds an ask back until `release` has run, and then answers it. */
async function waits<Reply>(cluster: Cluster, type: string, asked: Promise<Reply>,
                            release: () => Promise<void>): Promise<Reply> {
  const early = await Promise.race([asked.then((reply) => ({ reply })),
    untilWaiting(cluster, type)]);
  assert.equal(early, undefined);
  await release();
  return asked;
}

const Shop = {
  sales: 0, owner: { name: "" }, stock: shape.trackedMap(0, { count: 0 }),
  orders: shape.list({ qty: 0 }),
};
const shop1 = define("shop", {
  state: Shop,
  payloadShapes: { fill: 0, sell: 0, rename: "" },
  handlers: {
    fill({ state }, size) { for (let at = 0; at < size; at++) state.stock.set(at, { count: 9 }); },
    sell({ state }, item) {
      state.stock.set(item, { count: state.stock.get(item)!.count - 1 });
      state.orders.push({ qty: 1 });
      return ++state.sales;
    },
    rename({ state }, name) { state.owner = { name }; },
  },
  queries: { fields: ({ state }) => [Object.keys(state), state.owner] },
});
const Shop2 = {
  motto: "none", ...Shop, owner: { name: "", phone: shape.optional("") },
  stock: shape.trackedMap(0, { count: 0, shelf: 0 }),
  orders: shape.list({ qty: 0, gift: false, card: { text: shape.optional("") } }),
  visits: shape.trackedMap("", 0),
};
const shop2 = define("shop", {
  state: Shop2,
  payloadShapes: { order: false, shelve: 0 },
  replyShapes: { get: Shop2 },
  handlers: {
    decorate({ state }) {
      state.motto = "cheap";
      state.owner.phone = "555";
      for (let at = 0; at < 3000; at++) state.visits.set(`visitor ${at}`, at);
    },
    order({ state }, gift) { state.orders.push({ qty: 2, gift, card: {} }); },
    shelve({ state }, shelf) { state.stock.set(0, { count: 9, shelf }); },
  },
  queries: { get: ({ state }) => state },
});

for (const recover of [true, false]) {
  await test(`added state fields survive a rollback (recover: ${recover})`, async () => {
    await using cluster = await Cluster.start([shop1], { recover });
    const [before, after] = [cluster.entity(shop1, "a"), cluster.entity(shop2, "a")];
    await before.ask("fill", 3000);
    await cluster.deploy([shop2]);
    assert.equal((await after.ask("get")).motto, "none");
    await after.ask("decorate");
    await after.ask("order", false);
    await cluster.deploy([shop1]);
    assert.deepEqual(await before.ask("fields"), [Object.keys(Shop), { name: "" }]);
    for (const item of [1, 2, 2]) await before.ask("sell", item);
    await before.ask("rename", "Ann");
    await cluster.crash();
    assert.equal(await before.ask("sell", 2), 4);
    await cluster.deploy([shop2]);
    const { motto, owner, stock, orders, visits } = await after.ask("get");
    assert.deepEqual([motto, owner, stock.size, stock.get(2), visits.get("visitor 2999")],
      ["cheap", { name: "Ann", phone: "555" }, 3000, { count: 6, shelf: 0 }, 2999]);
    assert.deepEqual(orders, [2, 1, 1, 1, 1].map((qty) => ({ qty, gift: false, card: {} })));
  });
}

await test("an entity that has set a field of an item waits for its release", async () => {
  await using cluster = await Cluster.start([shop1]);
  await cluster.deploy([shop2]);
  await cluster.entity(shop2, "list").ask("order", true);
  await cluster.entity(shop2, "map").ask("shelve", 7);
  for (const id of ["list", "map"]) {
    await cluster.deploy([shop1]);
    await waits(cluster, "shop", cluster.entity(shop1, id).activate({ timeoutMs: 30_000 }),
      () => cluster.deploy([shop2]));
  }
  assert.equal((await cluster.entity(shop2, "list").ask("get")).orders[0]!.gift, true);
  assert.equal((await cluster.entity(shop2, "map").ask("get")).stock.get(0)!.shelf, 7);
});

function inbox(payloadShapes: { post: unknown; ping?: unknown }) {
  return define("inbox", {
    state: { got: shape.list(shape.any) },
    payloadShapes: { ...payloadShapes, remind: shape.any } as Record<string, typeof shape.any>,
    handlers: {
      post: ({ state }, message) => state.got.push(message),
      ping: ({ state }, message = {}) => state.got.push(message),
      remind(self, payload) {
        self.setReminder("post", { method: "post", payload, afterMs: HOUR_MS });
        self.setReminder("ping", { method: "ping", afterMs: 2 * HOUR_MS });
      },
    },
    queries: { got: ({ state }) => state.got },
  });
}
const inbox1 = inbox({ post: { text: "" } });
const inbox2 = inbox({
  post: { text: "", topic: shape.optional("") }, ping: { loud: shape.optional(false) },
});

await test("stored tells and reminders cross an added field in both directions", async () => {
  await using cluster = await Cluster.start([inbox1]);
  const ref = (id: string) => cluster.entity("inbox", id);
  await ref("old").ask("remind", { text: "old" });
  await cluster.deploy([inbox2]);
  await ref("old").enqueue("post", { text: "plain" });
  await cluster.advance(2 * HOUR_MS);
  assert.deepEqual(await ref("old").ask("got"), [{ text: "plain" }, { text: "old" }, {}]);

  await ref("unset").ask("remind", { text: "unset", topic: null });
  await cluster.deploy([inbox1]);
  await cluster.advance(2 * HOUR_MS);
  assert.deepEqual(await ref("unset").ask("got"), [{ text: "unset" }, {}]);

  await ref("new").ask("remind", { text: "later", topic: "b" });
  await ref("new").enqueue("post", { text: "now", topic: "a" });
  await untilWaiting(cluster, "inbox");
  await cluster.deploy([inbox2]);
  await cluster.advance(2 * HOUR_MS);
  assert.deepEqual(await ref("new").ask("got"),
    [{ text: "now", topic: "a" }, { text: "later", topic: "b" }, {}]);
  assert.deepEqual(await cluster.deadLetters(), []);
});

await test("beside a canary, each message finds a host that takes it", async () => {
  const canary = inbox({ post: { text: "", topic: "" } });
  await using cluster = await Cluster.start([inbox1]);
  await using worker = await Worker.start(cluster.broker.address, [canary]);
  const messages = [{ text: "a" }, { text: "b", topic: "t" }, { text: "c" }];
  const refs = Array.from({ length: 20 }, (_, id) => cluster.entity("inbox", `${id}`));
  await Promise.all(refs.flatMap((ref) => messages.map((one) => ref.enqueue("post", one))));
  await cluster.settle();
  for (const ref of refs) assert.deepEqual(await ref.ask("got"), messages);
  assert.deepEqual(await cluster.deadLetters(), []);
  await worker.stop();
});

for (const tag of ["$type", "kind"]) {
  const account = (...kinds: string[]) => define("account", {
    state: { log: shape.list("") },
    events: shape.variant(Object.fromEntries(kinds.map((kind) => [kind, { cents: 0 }])), tag),
    apply(state, event) { state.log.push((event as Record<string, string>)[tag]!); },
    payloadShapes: { record: "" },
    handlers: { record: (self, kind) => self.emit({ [tag]: kind, cents: 1 } as never) },
    queries: { log: ({ state }) => state.log },
  });
  await test(`only entities with an added kind of event wait (tag: ${tag})`, async () => {
    const [before, after] = [account("Paid"), account("Paid", "Refunded")];
    await using cluster = await Cluster.start([before]);
    const [ann, bob] = [cluster.entity(before, "ann"), cluster.entity(before, "bob")];
    await cluster.deploy([after]);
    await ann.ask("record", "Paid");
    await bob.ask("record", "Refunded");
    await cluster.deploy([before]);
    await ann.ask("record", "Paid");
    assert.deepEqual(await ann.ask("log"), ["Paid", "Paid"]);
    assert.deepEqual(await waits(cluster, "account",
      bob.ask("log", undefined, { timeoutMs: 30_000 }), () => cluster.deploy([after])),
    ["Refunded"]);
  });
  await test(`a renamed kind of event is refused (tag: ${tag})`, async () => {
    await using cluster = await Cluster.start([account("Paid")]);
    await assert.rejects(cluster.deploy([account("Charged")]), { code: "config_mismatch" });
  });
}

await test("a renamed field is refused at attach, unless the version rises", async () => {
  const wallet = define("wallet",
    { state: { balance: 0 }, handlers: { add: ({ state }) => ++state.balance } });
  const renamed = (version: number) => define("wallet", {
    version, state: { amount: 0 }, handlers: { add: ({ state }) => ++state.amount },
    upgradeState: ({ balance }: { balance: number }) => ({ amount: balance }),
  });
  await using cluster = await Cluster.start([wallet], QUIET);
  const ann = cluster.entity(wallet, "ann");
  await ann.ask("add");
  await assert.rejects(cluster.deploy([renamed(1)]),
    { code: "config_mismatch", message: /removes the state field `balance`.*version/ });
  assert.equal(await ann.ask("add"), 2);
  await cluster.deploy([renamed(2)]);
  assert.equal(await ann.ask("add"), 3);
});

await test("a type moves from defineEntity to define and back", async () => {
  const old = defineEntity("wallet", { persistence: "state", state: () => ({ total: 0 }),
    strictState: true, handlers: { add: ({ state }) => ++state.total } });
  const next = define("wallet", { state: { total: 0, calls: 0 },
    handlers: { add: ({ state }) => [++state.total, ++state.calls] } });
  await using cluster = await Cluster.start([old]);
  const replies = [];
  for (const type of [old, next, old, next]) {
    await cluster.deploy([type]);
    replies.push(await cluster.entity("wallet", "ann").ask("add"));
  }
  assert.deepEqual(replies, [1, [2, 1], 3, [4, 2]]);
});

await test("an undeclared bigint stays one when the first field is hidden", async () => {
  const ledger = (added: object) => defineEntity("ledger", {
    persistence: "state", strictState: true, state: () => ({ ...added, ids: [] as bigint[] }),
    handlers: { add: ({ state }) => state.ids.push(5n) },
    queries: { kind: ({ state }) => typeof state.ids[0] },
  });
  await using cluster = await Cluster.start([ledger({})]);
  const ann = cluster.entity("ledger", "ann");
  await cluster.deploy([ledger({ title: "" })]);
  await ann.ask("add");
  await cluster.deploy([ledger({})]);
  assert.equal(await ann.ask("kind"), "bigint");
});

await test("a description in a file is the release of its worker", async () => {
  const coalesced = defineEntity("quote", { queries: { get() {} }, coalesce: ["get"] });
  const types = [shop2, inbox2, coalesced];
  await using cluster = await Cluster.start(types);
  const file = JSON.parse(JSON.stringify(describe(...types))) as object;
  for (const [type, description] of Object.entries(file)) {
    const { number } = await cluster.entity("$node", "")
      .ask("check_release", { type, description: pack(description) }) as { number: unknown };
    assert.equal(number, 1, type);
  }
});
