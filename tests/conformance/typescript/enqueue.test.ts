// Stored tells (lib/wire/ENQUEUE.md) and the causes of errors, against a scripted node.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { encode } from "@msgpack/msgpack";
import { Client, defineEntity, unpack, Worker } from "shardbus";
import { Kind, OLD_FEATURES, PATIENT, ScriptedNode } from "./scripted-node.js";

const [UNKNOWN_OUTCOME, NO_SUCH_TYPE, OVERLOADED] = [2, 4, 6];
const QUIET = { ...PATIENT, warn: () => undefined };

const payloadOf = (ask: unknown[]) => unpack(ask[11] as Uint8Array);

async function connect(t: TestContext, welcome?: object) {
  const node = await ScriptedNode.start(t);
  const [client, peer] =
    await Promise.all([Client.connect(node.address, QUIET), node.accept(welcome)]);
  t.after(() => client.close());
  const refuse = async (...body: unknown[]) => {
    const ask = await peer.take(Kind.ask);
    peer.send([Kind.error, 0, ask[2], ...body]);
    return ask;
  };
  return { peer, refuse, cart: client.entity("cart", "ann") };
}

await test("an enqueue is an ask, which is repeated under one operation id", async (t) => {
  const { peer, refuse, cart } = await connect(t);
  const stored = cart.enqueue("add", 5, { ...PATIENT, retry: true });
  const first = await refuse(UNKNOWN_OUTCOME, "");
  const [type, payload] = payloadOf(first) as [string, Uint8Array];
  assert.deepEqual([first[3], first[5], type, unpack(payload)], ["$enqueue", "add", "cart", 5]);
  const question = await peer.take(Kind.ask);
  assert.equal((payloadOf(question) as { type: string }).type, "$enqueue");
  peer.reply(question, true);
  const second = await peer.take(Kind.ask);
  assert.deepEqual(second.slice(10), [{ ...first[10] as object, $repeat: true }, first[11]]);
  peer.reply(second, null);
  assert.equal(await stored, undefined);
});

await test("a slot id of the user is a repeat, and ends its slot", async (t) => {
  const { peer, cart } = await connect(t);
  const headersOf = async (operation?: Uint8Array) => {
    const result = cart.ask("add", 5, { ...PATIENT, retry: true, operation });
    const ask = await peer.take(Kind.ask);
    peer.reply(ask, null);
    await result;
    return ask[10] as { op: Uint8Array };
  };
  const { op } = await headersOf();
  assert.deepEqual(await headersOf(op), { op, $repeat: true });
  assert.notDeepEqual((await headersOf()).op.subarray(0, 16), op.subarray(0, 16));
});

await test("an enqueue rejects for a bad payload, and can be withdrawn", async (t) => {
  const { peer, cart } = await connect(t);
  await assert.rejects(cart.enqueue("add", () => 1), { code: "invalid_argument" });
  await assert.rejects(cart.enqueue("add", new Uint8Array(1_044_475)), { code: "too_large" });
  const controller = new AbortController();
  const stored = cart.enqueue("add", 1, { signal: controller.signal });
  controller.abort();
  await assert.rejects(stored, { name: "AbortError" });
  assert.equal((await peer.take(Kind.withdraw))[3], "$enqueue");
});

await test("a handler's asks keep their order at the worker's limit of open asks", async (t) => {
  const node = await ScriptedNode.start(t);
  const type = defineEntity("t", { handlers: { async run(self) {
    const ask = (method: string) => self.entity("u", "e").ask(method, null, PATIENT);
    await Promise.all([ask("a").then(() => ask("d")), ask("b"), ask("c")]);
  } } });
  const [worker, peer] = await Promise.all([Worker.start(node.address, [type], QUIET),
    node.accept({ credit: [7, 1e9], features: ["lifecycle", "transfer"] })]);
  t.after(() => worker.stop({ timeoutMs: 1 }).catch(() => undefined));
  peer.send([Kind.invoke, 0, null, 1, 1, "t", Buffer.of(1), false, [[null, "run", 0, null, null]]]);
  const asks = [await peer.take(Kind.ask), await peer.take(Kind.ask)];
  assert.deepEqual(await peer.calls(), ["a", "b"]);
  peer.send(...asks.map((ask) => [Kind.reply, 0, ask[2], encode(null)]));
  assert.deepEqual([(await peer.take(Kind.ask))[5], (await peer.take(Kind.ask))[5]], ["c", "d"]);
});

await test("WELCOME says whether a node is too old, whatever the error's text", async (t) => {
  for (const [features, text, code] of [[["lifecycle"], "", "version_mismatch"],
    [[...OLD_FEATURES, "enqueue"], "$watch $enqueue", "no_such_type"]] as const) {
    const { refuse, cart } = await connect(t, { features });
    for (const call of [() => cart.watch("get").next(), () => cart.enqueue("add", 1, PATIENT)]) {
      await Promise.all([assert.rejects(call(), { code }), refuse(NO_SUCH_TYPE, text)]);
    }
  }
});

await test("an error has a cause if the node gives a short string", async (t) => {
  const { refuse, cart } = await connect(t);
  const valid: unknown[] = ["no_worker", "é".repeat(32)];
  for (const given of [...valid, "é".repeat(33), "", 7, null, Buffer.from("bin"), ["list"]]) {
    const expected = { causeCode: valid.includes(given) ? given : null, retryAfterMs: 5 };
    await Promise.all([assert.rejects(cart.ask("get", null, PATIENT), expected),
      refuse(OVERLOADED, "", 5, given)]);
  }
});
