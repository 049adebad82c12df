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

await test("failures are visible, and a stuck handler holds up nothing", async () => {
  const thrown: unknown[] = [];
  await using cluster = await Cluster.start([auction], { warn: (_, cause) => thrown.push(cause) });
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
