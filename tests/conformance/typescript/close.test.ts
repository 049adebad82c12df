// The acknowledged close against scripted nodes (lib/wire/CLOSE.md).

import assert from "node:assert/strict";
import { syncBuiltinESMExports } from "node:module";
import { test, type TestContext } from "node:test";
import { encode } from "@msgpack/msgpack";
import { Client, type Context, defineEntity, Worker } from "shardbus";
import { Kind, OLD_FEATURES, PATIENT, type Peer, ScriptedNode, until } from "./scripted-node.js";

const NOT_READY = 21;
const REJECT = [Kind.reject, 0, null, { code: NOT_READY, retry_after_ms: PATIENT.timeoutMs }];
const NO_SESSION = [Kind.noSession, 0, null, { code: 12 }];
const NO_CREDIT = { credit: [1, 1] };

/** No pause or backoff ends from now on, so whatever happens has not waited for one. */
function freezeTimers(t: TestContext): void {
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
  syncBuiltinESMExports();
}

/** Runs after the test, with real timers. */
function finish(t: TestContext, end: () => Promise<void>): void {
  t.after(async () => {
    t.mock.timers.reset();
    syncBuiltinESMExports();
    await end().catch(() => undefined); // most tests leave the handshake unfinished
  });
}

/** Takes the next connection at any node but the first, which is leaving and rejects it. */
function nextPeer([leaving, ...others]: ScriptedNode[]): Promise<Peer> {
  return until(() => {
    leaving!.arrived.shift()?.send(REJECT);
    return others.find(({ arrived }) => arrived.length)?.arrived.shift();
  });
}

async function connect(t: TestContext, count = 2, welcome?: object) {
  const nodes = await Promise.all(Array.from({ length: count }, () => ScriptedNode.start(t)));
  const warnings: string[] = [];
  const [client, old] = await Promise.all([Client.connect(nodes.map(({ address }) => address),
    { ...PATIENT, warn: (text) => warnings.push(text) }), nodes[0]!.accept(welcome)]);
  finish(t, () => client.close({ timeoutMs: 1 }));
  const drain = async () => {
    old.send(Kind.drain);
    await old.take(Kind.fin);
  };
  return { client, old, nodes, warnings, drain, entity: client.entity("t", "e") };
}

await test("new calls move at FIN_ACK in order, and old asks stay open until DONE", async (t) => {
  const { old, nodes, warnings, drain, entity } = await connect(t, 2, { credit: [1, 1e6] });
  freezeTimers(t);
  const long = entity.ask("long", null, PATIENT);
  const waiting = [entity.tell("first"), entity.ask("second")];
  await drain();
  old.send([Kind.credit, 0, null, 1e6, 1e9], Kind.drain);
  const next = await nodes[1]!.accept();
  assert.deepEqual([next.hello.sender, next.hello.addresses], [old.hello.sender, 2]);
  waiting.push(entity.tell("third"));
  assert.deepEqual([await old.calls(), await next.calls()], [["long"], []]);
  old.send(Kind.finAck);
  next.reply(await next.take(Kind.ask), 2);
  await Promise.all(waiting);
  assert.deepEqual(await next.calls(), ["first", "second", "third"]);
  t.mock.timers.tick(60_000);
  await old.calls();
  old.reply(await old.take(Kind.ask), 1);
  old.send(Kind.done);
  await old.take(Kind.goodbye);
  assert.deepEqual([await long, warnings], [1, []]);
  assert.equal(old.received.filter(([kind]) => kind === Kind.fin).length, 1);
});

await test("FIN_ACK confirms tells, and a late PONG changes nothing", async (t) => {
  const { client, old, nodes, drain, entity } = await connect(t);
  await entity.tell("first");
  await drain();
  old.send(Kind.finAck);
  await client.flush();
  const next = await nodes[1]!.accept();
  await entity.tell("second");
  await assert.rejects(client.flush({ timeoutMs: 1 }), { count: 1 });
  await next.take(Kind.ping);
  next.send(Kind.pong);
  await client.flush();
  old.send(Kind.pong);
  await old.calls();
  await client.flush();
});

for (const acknowledged of [false, true]) {
  const when = acknowledged ? "after" : "before";
  await test(`a node that dies ${when} FIN_ACK takes only its own calls`, async (t) => {
    const { client, old, nodes, drain, entity } = await connect(t);
    const lost = assert.rejects(entity.ask("old", null, PATIENT), { code: "unknown_outcome" });
    await entity.tell("old");
    await drain();
    const next = await nodes[1]!.accept();
    const calls = Promise.all([entity.ask("new", null, PATIENT), entity.tell("new")]);
    if (acknowledged) old.send(Kind.finAck);
    await Promise.all([old.calls(), next.calls()]);
    old.node.socket.close();
    await lost;
    next.reply(await next.take(Kind.ask), 1);
    await Promise.all([calls, next.take(Kind.ping)]);
    next.send(Kind.pong);
    await (acknowledged ? client.flush() : assert.rejects(client.flush(), { count: 1 }));
  });
}

for (const [what, ending] of [["drains", [Kind.drain, Kind.finAck]],
  ["loses the session", [NO_SESSION]]] as const) {
  await test(`calls still wait for the first node if the second ${what}`, async (t) => {
    const { old, nodes, drain, entity } = await connect(t, 3);
    const long = entity.ask("long", null, PATIENT);
    await drain();
    const told = entity.tell("later");
    (await nextPeer(nodes)).welcome().send(...ending);
    const third = (await nextPeer(nodes)).welcome();
    assert.deepEqual(await third.calls(), []);
    old.send(Kind.finAck);
    old.reply(await old.take(Kind.ask), 1);
    await Promise.all([long, told, third.take(Kind.tell)]);
  });
}

await test("addresses that are down or reject are passed without a pause", async (t) => {
  const { nodes, drain } = await connect(t, 4);
  nodes[1]!.socket.close();
  freezeTimers(t);
  await drain();
  const rejecting = await nextPeer(nodes);
  rejecting.send(REJECT);
  assert.notEqual((await nextPeer(nodes)).node, rejecting.node);
});

await test("the leaving node's time to retry does not delay the other addresses", async (t) => {
  const { old, nodes, drain } = await connect(t);
  await drain();
  (await nodes[1]!.next()).send([Kind.reject, 0, null, { code: NOT_READY, retry_after_ms: 1 }]);
  (await old.node.next()).send(REJECT);
  await nodes[1]!.next();
});

await test("an ask is withdrawn on its own session, also with a single address", async (t) => {
  const { old, drain, entity } = await connect(t, 1);
  const controller = new AbortController();
  const ask = entity.ask("long", null, { ...PATIENT, signal: controller.signal });
  await drain();
  old.send(Kind.finAck);
  await Promise.all([old.node.accept(), entity.tell("later")]);
  controller.abort();
  await assert.rejects(ask, { name: "AbortError" });
  await old.take(Kind.withdraw);
});

await test("a watch moves without a pause, even after an error", async (t) => {
  const { old, nodes, drain, entity } = await connect(t);
  freezeTimers(t);
  const value = entity.watch("get").next();
  const poll = await old.take(Kind.ask);
  await drain();
  old.send([Kind.error, 0, poll[2], NOT_READY, ""], Kind.finAck);
  const next = await nodes[1]!.accept();
  next.reply(await next.take(Kind.ask), [Buffer.of(1), encode(7)]);
  assert.equal((await value).value, 7);
});

await test("close in the middle delivers the waiting tells, and ends both sessions", async (t) => {
  const { client, old, nodes, drain, entity } = await connect(t);
  await drain();
  const closed = Promise.all([entity.tell("last"), client.close()]);
  const next = await nodes[1]!.accept();
  old.send(Kind.finAck);
  await Promise.all([next.take(Kind.tell), next.take(Kind.ping)]);
  next.send(Kind.pong);
  await Promise.all([closed, old.take(Kind.goodbye), next.take(Kind.goodbye)]);
});

await test("a node without the feature may still answer after its GOODBYE", async (t) => {
  const { old, nodes, entity } = await connect(t, 2, { features: OLD_FEATURES });
  const ask = entity.ask("old", null, PATIENT);
  old.send(Kind.goodbye);
  old.reply(await old.take(Kind.ask), 1);
  assert.equal(await ask, 1);
  await nodes[1]!.next();
});

type Body = (self: Context<undefined>) => unknown;

async function host(t: TestContext, welcome?: object) {
  const [node, bodies] = [await ScriptedNode.start(t), [] as Body[]];
  const type = defineEntity("t", {
    handlers: { run: (self: Context<undefined>, turn: number) => bodies[turn - 1]!(self) } });
  const [worker, old] = await Promise.all([
    Worker.start(node.address, [type], { ...PATIENT, warn: () => undefined }),
    node.accept(welcome)]);
  finish(t, () => worker.stop({ timeoutMs: 1 }));
  const invoke = (body: Body) => {
    const turn = bodies.push(body);
    return [Kind.invoke, 0, null, turn, 1, "t", Buffer.of(1), false,
      [[[9, turn], "run", 0, null, encode(turn)]]];
  };
  const run = (body: Body) => (old.send(invoke(body)), old.take(Kind.completed));
  return { worker, node, old, invoke, run };
}

const tell = (method: string): Body => (self) => void self.entity("u", "e").tell(method);
const activationOf = (call: unknown[]) => (call[10] as { $act?: number }).$act;

await test("a worker takes its unsent replies and tells to the next node", async (t) => {
  const { node, old, invoke, run } = await host(t, NO_CREDIT);
  await run(tell("lacks credit"));
  old.send([Kind.pressure, 0, null, [["u", null, 4]]]);
  await run(tell("under pressure"));
  old.send(Kind.drain, [Kind.credit, 0, null, 1e6, 1e9]);
  const next = await node.accept();
  next.send(invoke(tell("new")));
  for (const turn of [1, 2, 3]) assert.deepEqual((await next.take(Kind.reply))[2], [9, turn]);
  assert.deepEqual([await old.calls(), await next.calls()], [[], []]);
  old.send(Kind.finAck, Kind.done);
  await old.take(Kind.goodbye);
  assert.deepEqual(await next.calls(), ["lacks credit", "under pressure", "new"]);
  assert.deepEqual(next.received.filter(([kind]) => kind === Kind.tell).map(activationOf),
    [undefined, undefined, 1]);
  next.send(invoke(() => 0));
  await next.take(Kind.reply);
});

await test("the tell of an entity that the node gave up does not move", async (t) => {
  const { node, old, run } = await host(t, NO_CREDIT);
  await run(tell("stale"));
  old.send([Kind.cancel, 0, null, 1, true], Kind.drain, Kind.finAck);
  assert.deepEqual(await (await node.accept()).calls(), []);
});

await test("DRAIN ends the handoff of a stopping worker, whose open ask is answered", async (t) => {
  const { worker, node, old, run } = await host(t);
  let asked: unknown;
  await run((self) => void (asked = self.entity("u", "e").ask("long", null, PATIENT)));
  const stopped = worker.stop({ timeoutMs: 30_000 });
  old.send(Kind.drain, Kind.goodbye);
  await old.take(Kind.fin);
  old.send(Kind.finAck);
  await old.calls();
  old.reply(await old.take(Kind.ask), 1);
  old.send(Kind.done);
  await stopped;
  assert.deepEqual([await asked, node.arrived], [1, []]);
});

await test("a stopping worker delivers what is unsent, and offers no types for it", async (t) => {
  const { worker, node, old, run } = await host(t, NO_CREDIT);
  await run(tell("last"));
  const stopped = worker.stop({ timeoutMs: 30_000 });
  old.send(Kind.drain);
  const next = await node.accept();
  assert.deepEqual(next.hello.types, []);
  await next.take(Kind.offer);
  next.send(Kind.goodbye);
  assert.deepEqual(await next.calls(), []);
  old.send(Kind.finAck, Kind.done);
  for (const kind of [Kind.reply, Kind.tell, Kind.ping, Kind.ping]) await next.take(kind);
  next.send(Kind.pong, Kind.pong);
  await stopped;
});

await test("a stop that cannot deliver a reply rejects at its deadline", async (t) => {
  const { worker, old, run } = await host(t, NO_CREDIT);
  await run(() => 1);
  old.send(Kind.drain, Kind.finAck, Kind.done);
  await old.take(Kind.goodbye);
  await assert.rejects(worker.stop({ timeoutMs: 1 }), { code: "timeout" });
});

await test("a worker that stops during its next HELLO answers that node's turns", async (t) => {
  const { worker, node, old, invoke } = await host(t);
  old.send(Kind.drain, Kind.finAck, Kind.done);
  const next = await node.next();
  const stopped = worker.stop({ timeoutMs: 30_000 });
  next.welcome().send(invoke((self) => self.entity("u", "e").ask("nested", null, PATIENT)));
  next.reply(await next.take(Kind.ask), 1);
  await Promise.all([next.take(Kind.offer), next.take(Kind.reply)]);
  next.send(Kind.goodbye);
  await next.take(Kind.ping);
  next.send(Kind.pong);
  await stopped;
});

await test("a stopping worker starts calls for half of its timeout", async (t) => {
  const { worker, old, run } = await host(t);
  freezeTimers(t);
  const stopped = worker.stop({ timeoutMs: 60_000 });
  const outcomeAfter = async (ms: number) => {
    t.mock.timers.tick(ms);
    return ((await run(() => 1))[3] as number[][])[0]![1];
  };
  const [done, skipped] = [0, 2];
  assert.deepEqual([await outcomeAfter(20_000), await outcomeAfter(20_000)], [done, skipped]);
  old.send(Kind.drain, Kind.finAck, Kind.done);
  await stopped;
});
