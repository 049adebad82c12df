// Following and reading events. typescript_test.py says where the broker is.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Client, define, type HistoryOptions, shape } from "shardbus";
import { Cluster } from "shardbus/testing";
import { Kind, OLD_FEATURES, ScriptedNode } from "./scripted-node.js";

const PATIENT = { timeoutMs: 60_000 };
const INVALID_ARGUMENT = 26;
const NOON = new Date("2030-01-01T12:00:00Z");

const rooms = define("room", {
  shards: 1,
  state: { count: 0 },
  events: { Said: { number: 0 }, Left: { number: 0n, at: NOON } },
  apply(state) { state.count++; },
  payloadShapes: { say: 0 },
  handlers: {
    say(self, count) {
      for (let i = 0; i < count; i++) self.emit({ $type: "Said", number: self.state.count + 1 });
    },
    leave(self) { self.emit({ $type: "Left", number: 7n, at: NOON }); },
    erase(self) { self.erase(); },
  },
});

await using cluster = await Cluster.start([rooms], { recover: false });

async function roomOfThree(id: string) {
  const room = cluster.entity(rooms, id);
  await room.ask("say", 3, PATIENT);
  return room;
}

await test("events keep their order across pages, and resume from a position", async () => {
  const room = await roomOfThree("order");
  for (const count of [600, 600]) await room.ask("say", count, PATIENT);
  const items = [];
  for await (const item of room.follow()) {
    const count = items.push(item);
    assert.deepEqual([item.revision, item.event.number, item.version], [count, count, 1]);
    if (count === 1203) break;
  }
  assert.equal(typeof items[0]!.timeMs, "number");
  for (const [after, index] of [[items[6]!.cursor, 7], [1100n, 1100], ["oldest", 0]] as const) {
    using follower = room.follow({ after });
    assert.deepEqual((await follower.next()).value, items[index]);
  }
  assert.deepEqual(await room.history(PATIENT), items.slice(0, 100));
  assert.deepEqual(await room.history({ ...PATIENT, before: "now", limit: 2 }),
    items.slice(-2).reverse());
});

await test("now leaves out the past", async () => {
  const room = await roomOfThree("now");
  using follower = room.follow({ after: "now" });
  let revision = 0;
  void follower.next(PATIENT).then(({ value }) => revision = value!.revision);
  while (!revision) await room.ask("say", 1, PATIENT);
  assert.ok(revision > 3);
});

await test("a timeout loses nothing, and close or a signal ends it at once", async () => {
  const room = await roomOfThree("timeout");
  const follower = room.follow({ after: 3 });
  await assert.rejects(follower.next({ timeoutMs: 20 }), { code: "timeout" });
  await room.ask("say", 3, PATIENT);
  assert.equal((await follower.next(PATIENT)).value?.revision, 4);
  follower.close();
  assert.ok((await follower.next()).done);
  const idle = room.follow({ after: 6 });
  assert.ok((await Promise.all([idle.next(), idle.return()]))[0].done);
  const controller = new AbortController();
  const waiting = room.follow({ after: 6, signal: controller.signal }).next();
  controller.abort();
  await assert.rejects(waiting, { name: "AbortError" });
});

await test("lost positions and bad input are errors", async () => {
  const room = await roomOfThree("errors");
  await room.ask("erase", undefined, PATIENT);
  for (const [after, code] of [[1, "history_expired"], [99, "history_changed"]] as const) {
    const follower = room.follow({ after });
    await assert.rejects(follower.next(), { code });
    await assert.rejects(follower.next(), { code });
  }
  for (const bad of [{ after: -1 }, { after: 1.5 }, { after: "soon" }, { after: {} }, { limit: 0 },
    { after: 0, before: 2 }] as HistoryOptions[]) {
    await assert.rejects(room.history({ ...PATIENT, ...bad }), { code: "invalid_argument" });
  }
});

await test("kinds are told apart, and a misfit is passed", async () => {
  const room = await roomOfThree("kinds");
  await room.ask("leave", undefined, PATIENT);
  await room.ask("say", 1, PATIENT);
  const [plain, query] = [cluster.entity("room", "kinds"), { ...PATIENT, after: 3 }];
  assert.deepEqual((await room.history(query))[0]!.event, { $type: "Left", number: 7n, at: NOON });
  assert.deepEqual((await plain.history(query))[0]!.event, { $type: "Left", number: 7, at: NOON });
  const fewer = await plain.history({ ...query, eventShape: { number: 0 } });
  assert.deepEqual(fewer.map(({ event }) => event.number), [7, 5]);
  await assert.rejects(plain.history({ ...query, eventShape: { renamed: 0 } }),
    { code: "decode_failed" });
  using follower = room.follow({ after: 3, eventShape: shape.variant({ Said: { number: 0 } }) });
  await assert.rejects(follower.next(), { code: "decode_failed", message: /event 4/ });
  assert.equal((await follower.next()).value?.event.number, 5);
});

await test("an old node is recognised by its features, and a silent one times out", async (t) => {
  const node = await ScriptedNode.start(t);
  const [client, peer] = await Promise.all(
    [Client.connect(node.address, PATIENT), node.accept({ features: OLD_FEATURES })]);
  t.after(() => client.close());
  const room = client.entity("room", "a");
  const refused = assert.rejects(room.follow().next(), { code: "version_mismatch" });
  peer.send([Kind.error, 0, (await peer.take(Kind.ask))[2], INVALID_ARGUMENT, ""]);
  await refused;
  await assert.rejects(room.history({ timeoutMs: 20 }), { code: "timeout" });
});
