// The defaults and the inferred types of `define`. typescript_test.py says where the broker is.

import assert from "node:assert/strict";
import { test } from "node:test";
import { define, Map as TrackedMap, Rejected, shape, Worker } from "shardbus";
import { Cluster } from "shardbus/testing";
import { Kind, ScriptedNode } from "./scripted-node.js";

const QUIET = { warn: () => undefined };
const [NO_SESSION, CONFIG_MISMATCH] = [12, 16];
const Line = { qty: 1, note: shape.optional("") };
const Update = { name: shape.optional(""), phone: shape.nullable("") };
let activations = 0;

const cart = define("cart", {
  state: {
    cents: 0n, lines: shape.list(Line), tags: shape.trackedMap("", 0), extra: shape.any,
    owner: { name: "nobody", phone: shape.nullable("") },
  },
  payloadShapes: { pay: 0n, add: Line, update: Update, keep: shape.any },
  replyShapes: { pay: 0n },
  onActivate: () => activations++,
  handlers: {
    pay: ({ state }, cents) => cents < 0n ? new Rejected("negative") : state.cents += cents,
    add: ({ state }, line) => state.lines.push(line),
    update: ({ state }, update) => Object.assign(state.owner, update),
    keep({ state }, extra) { state.extra = extra === "bigint" ? { id: 5n } : extra; },
    tag({ state }) { state.tags.set("new", 1); },
  },
  queries: { get: ({ state }) => state, tracked: ({ state }) => state.tags instanceof TrackedMap },
});

await test("a defined type has the safe defaults", async (t) => {
  await using cluster = await Cluster.start([cart], { ...QUIET, recover: false });
  const ann = cluster.entity(cart, "ann");
  await t.test("it is durable, and starts with the examples", async () => {
    const paid: bigint = await ann.ask("pay", 5n);
    await ann.ask("tag");
    await cluster.crash();
    assert.deepEqual([paid, await ann.ask("tracked"), await ann.ask("get")], [5n, true, {
      cents: 5, lines: [], tags: { new: 1 }, extra: null, owner: { name: "nobody", phone: null },
    }]);
  });
  await t.test("a wrong message is refused by name", async () => {
    // @ts-expect-error the shape has a number
    await assert.rejects(ann.ask("add", { qty: "five" }),
      { code: "decode_failed", message: /payload\.qty is 'five'/ });
    // @ts-expect-error it is required
    await assert.rejects(ann.ask("add", {}), { code: "decode_failed", message: /qty.*required/ });
    // @ts-expect-error the method takes nothing
    await assert.rejects(ann.ask("tag", 5), { code: "decode_failed" });
  });
  await t.test("an unset field arrives unset, and is stored so", async () => {
    await ann.ask("update", { name: "Ann", phone: "1" });
    assert.deepEqual(await ann.ask("update", { phone: "2" }), { name: "Ann", phone: "2" });
    assert.deepEqual(await ann.ask("update", { name: "An" }), { name: "An", phone: "2" });
    assert.deepEqual(await ann.ask("update"), { name: "An", phone: "2" });
    assert.deepEqual(await ann.ask("update", { phone: null }), { name: "An", phone: null });
    await ann.ask("add", { qty: 2 });
    await cluster.crash();
    assert.deepEqual((await ann.ask("get")).lines, [{ qty: 2 }]);
  });
  await t.test("a value that only this package could restore is refused", async () => {
    await assert.rejects(ann.ask("keep", "bigint"), /state\.extra\.id is 5n/);
    await ann.ask("keep", { id: 2n ** 60n });
  });
  await t.test("it leaves memory after five idle minutes", async () => {
    const before = activations;
    await cluster.advance(290_000);
    await ann.ask("get");
    assert.equal(activations, before);
    await cluster.advance(310_000);
    await ann.ask("get");
    assert.equal(activations, before + 1);
  });
});

await test("events make a journal, and keep unset apart from null", async () => {
  const Renamed = { name: shape.optional(shape.nullable("")) };
  const user = define("user", {
    state: { name: shape.nullable(""), visits: 0 },
    events: { Renamed, Visited: {} },
    apply(state, event) {
      if (event.$type === "Visited") state.visits++;
      else if (event.name !== undefined) state.name = event.name;
    },
    payloadShapes: { rename: Renamed },
    handlers: {
      rename(self, update) {
        self.emit({ $type: "Renamed", ...update });
        self.emit({ $type: "Visited" });
      },
      // @ts-expect-error there is no such event
      wrong: (self) => self.emit({ $type: "Left" }),
    },
    queries: { get: ({ state, revision }) => [state.name, state.visits, revision] },
  });
  await using cluster = await Cluster.start([user], QUIET);
  const ann = cluster.entity(user, "ann");
  await ann.ask("rename", { name: "Ann" });
  await ann.ask("rename", {});
  assert.deepEqual(await ann.ask("get"), ["Ann", 2, 4]);
  await ann.ask("rename", { name: null });
  assert.deepEqual(await ann.ask("get"), [null, 3, 6]);
  await assert.rejects(ann.ask("wrong"), /Renamed or Visited/);
});

await test("a class, no state, and a state in memory", async () => {
  class Tally {
    constructor(public count: number) {}
    next() { return ++this.count; }
  }
  const tally = define("tally", {
    state: { count: 10 },
    load: ({ count }) => new Tally(count),
    save: ({ count }) => ({ count }),
    handlers: { next: ({ state }) => state.next() },
  });
  const relay = define("relay",
    { handlers: { later: (self) => self.entity(tally, "a").tell("next") } });
  const cache = define("cache", { persistence: "none",
    state: { hits: 0, stage: shape.variant({ Cold: {}, Warm: {} }) },
    initial: () => ({ hits: 5, stage: { $type: "Warm" } }),
    handlers: { hit: ({ state }) => ++state.hits } });
  await using cluster = await Cluster.start([tally, relay, cache]);
  await cluster.entity(relay, "a").ask("later");
  await cluster.entity(cache, "a").ask("hit");
  await cluster.advance(3_600_000);
  const counts: number[] =
    [await cluster.entity(tally, "a").ask("next"), await cluster.entity(cache, "a").ask("hit")];
  assert.deepEqual(counts, [12, 7]);
});

await test("a declaration that cannot work is refused", () => {
  const refuses = (declaration: object, message: RegExp) =>
    assert.throws(() => define("t", declaration), { code: "invalid_argument", message });
  refuses({ handlers: { add: (_: unknown, amount: number) => amount } }, /payloadShapes\.add/);
  refuses({ state: () => ({}) }, /initial for a function/);
  refuses({ strictState: false }, /an option of t is 'strictState'/);
  refuses({ events: { Added: {} } }, /events and apply/);
  refuses({ apply() {} }, /events and apply/);
  refuses({ state: { stage: shape.variant({ Open: {} }) } }, /define initial/);
  // @ts-expect-error the state has another shape
  define("t", { state: { total: 0 }, initial: () => ({ total: "" }) });
  // @ts-expect-error the reply has another shape
  define("t", { replyShapes: { get: "" }, queries: { get: () => 5 } });
  // @ts-expect-error the payload has another shape
  define("t", { payloadShapes: { add: "" }, handlers: { add: (_, amount: number) => amount } });
});

await test("a refusal after the handshake ends runUntilSignal", { timeout: 30_000 }, async (t) => {
  const node = await ScriptedNode.start(t);
  const [worker, peer] = await Promise.all([Worker.start(node.address, [cart], QUIET),
    node.accept({ features: ["lifecycle", "transfer", "durable"] })]);
  t.after(() => worker.stop().catch(() => undefined));
  const text = "it removes the state field `cents`";
  const ended = assert.rejects(worker.runUntilSignal(),
    { code: "config_mismatch", message: new RegExp(text) });
  peer.send([Kind.noSession, 0, null, { code: NO_SESSION, text }]);
  (await node.next()).send([Kind.reject, 0, null, { code: CONFIG_MISMATCH, text }]);
  await ended;
});
