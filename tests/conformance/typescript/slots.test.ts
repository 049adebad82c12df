// The package against a mock node, which decides exactly what arrives together (lib/wire/SLOTS.md).

import assert from "node:assert/strict";
import { once } from "node:events";
import { test, type TestContext } from "node:test";
import { decodeMulti, encode } from "@msgpack/msgpack";
import {
  Client, type Context, defineEntity, Rejected, type ShardbusError, unpack, Worker,
} from "shardbus";
import { Router } from "zeromq";

const [ASK, REPLY, ERROR, HELLO, WELCOME, INVOKE, ACTIVATE, COMPLETED, ABORT] =
  [2, 3, 4, 10, 11, 74, 75, 78, 82];
const [DONE, FAILED, SKIPPED, EXPIRED, REFUSED] = [0, 1, 2, 4, 5];
const [OVERLOADED, TIMEOUT, EXPIRED_ERROR, HOUR_MS] = [6, 1, 22, 3_600_000];
const OLD = ["lifecycle", "transfer", "durable", "calls", "workers"];
const QUIET = { timeoutMs: 30_000, warn: () => undefined };

type Body = (self: Context<{ total: number }>) => unknown;
type Entry = [turn: number, outcome: number, data: Uint8Array | null, microseconds?: number];

class MockNode {
  readonly socket = new Router({ linger: 0, receiveTimeout: 30_000, sendTimeout: 0 });
  readonly frames: unknown[][][] = [];
  #peer?: Buffer;

  async accept<Peer>(connect: (address: string) => Promise<Peer>, welcome: object): Promise<Peer> {
    await this.socket.bind("tcp://127.0.0.1:*");
    const peer = connect(this.socket.lastEndpoint!);
    await this.until(() => this.all(HELLO)[0]);
    this.send([WELCOME, 0, null, { session: 1, credit: [1e6, 1e9], ...welcome }]);
    return peer;
  }

  send(...envelopes: unknown[][]): void {
    void this.socket.send([this.#peer!, Buffer.concat(envelopes.map((each) => encode(each)))]);
  }

  async until<Found>(find: () => Found | undefined): Promise<Found> {
    while (!find()) {
      const [peer, frame] = await this.socket.receive();
      this.#peer = peer;
      this.frames.push([...decodeMulti(frame!)] as unknown[][]);
    }
    return find()!;
  }

  all(kind: number): unknown[][] {
    return this.frames.flat().filter((envelope) => envelope[0] === kind);
  }

  get entries(): Entry[] {
    return this.all(COMPLETED).flatMap((envelope) => envelope[3] as Entry[]);
  }

  get released(): number[] {
    return this.all(COMPLETED).flatMap((each) => (each[4] ?? []) as Entry[]).map(([turn]) => turn);
  }

  /** Also checks that turns 1 to `count` were reported in order. */
  async outcomes(count: number): Promise<number[]> {
    await this.until(() => this.entries.length >= count);
    return this.entries.map(([turn, outcome], index) => (assert.equal(turn, index + 1), outcome));
  }
}

function gate() {
  let open!: () => void;
  const opened = new Promise<void>((done) => open = done);
  return { wait: () => opened, open };
}

const add: Body = ({ state }) => ++state.total;
const block = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
const recall = (turn: number) => [ABORT, 0, null, turn, true];
const activate = (turn: number, entity: number) => [ACTIVATE, 0, null, turn, entity, "t",
  Buffer.of(entity), encode([1, 1, 1, encode({ total: 0 }), []])];

/** Activation 1 is ready. Each invoke gets the next number, from 1, which is also its call's. */
async function host(t: TestContext, options: object = {}, welcome: object = {}) {
  const [node, bodies] = [new MockNode(), [] as Body[]];
  const run = (self: Parameters<Body>[0], turn: number) => bodies[turn - 1]!(self);
  const type = defineEntity("t", { persistence: "state", state: () => ({ total: 0 }),
    handlers: { write: run, other: run }, queries: { read: run }, cancellable: ["write"],
    ...options });
  const worker = await node.accept((address) => Worker.start(address, [type], QUIET),
    { features: [...OLD, "slots"], limits: { batch: 1024 }, ...welcome });
  t.after(() => worker.stop({ timeoutMs: 1 }).catch(() => 0).then(() => node.socket.close()));
  const hello = node.all(HELLO)[0]![3] as { features: string[]; process: { slots: number[] } };
  if (type.durable) node.send(activate(1e6, 1));
  await node.until(() => !type.durable || node.entries.length);
  node.frames.length = 0;
  const invoke = (body: Body, method = "write", entity = 1) => {
    const turn = bodies.push(body);
    return [INVOKE, 0, null, turn, entity, "t", Buffer.of(entity), method === "read",
      [[turn, method, 0, null, encode(turn)]]];
  };
  const replies = () => node.all(REPLY).map((reply) => unpack(reply[3] as Uint8Array));
  return { node, hello, invoke, replies };
}

await test("a run is answered and reported in one frame, and holds the only slot", async (t) => {
  t.mock.method(performance, "now", () => 1); // so that a busy machine makes no handler slow
  const { node, hello, invoke } = await host(t);
  assert.deepEqual([hello.features.includes("slots"), hello.process.slots], [true, [1]]);
  const prompt: Body = async (self) => add(await Promise.resolve(self));
  node.send(...Array.from({ length: 100 }, (_, index) => invoke(index % 2 ? add : prompt)));
  assert.deepEqual(await node.outcomes(100), Array(100).fill(DONE));
  assert.deepEqual([node.frames.length, node.all(COMPLETED).length, node.released], [1, 1, []]);
});

for (const [last, error] of [[FAILED, new Error()], [REFUSED, new Rejected("no")]] as const) {
  await test(`each call of a mixed run has its own outcome, up to one with ${last}`, async (t) => {
    const { node, invoke, replies } = await host(t);
    const { wait, open } = gate();
    node.send(invoke(add), invoke(() => new Rejected("no")),
      invoke(({ state }) => state.total, "read"), invoke((self) => wait().then(() => add(self))),
      invoke(add), invoke(add), invoke((self) => { add(self); throw error; }), invoke(add),
      [ABORT, 0, null, 5]);
    await node.until(() => node.released.includes(4));
    assert.deepEqual(await node.outcomes(3), [DONE, DONE, DONE]);
    open();
    assert.deepEqual(await node.outcomes(8),
      [DONE, DONE, DONE, DONE, EXPIRED, DONE, last, SKIPPED]);
    assert.deepEqual(replies(), [1, 1, 2, 3]);
    assert.deepEqual(node.released, [4]);
  });
}

await test("a recall stops the turns that have not started, and signals none", async (t) => {
  const { node, invoke, replies } = await host(t);
  const { wait, open } = gate();
  node.send(invoke(({ signal }) => (node.send(recall(3), recall(2), recall(1), [15, 0, null]),
    wait().then(() => signal.aborted))), invoke(add), invoke(add));
  await node.until(() => node.all(16).length);
  open();
  assert.deepEqual(await node.outcomes(3), [DONE, EXPIRED, EXPIRED]);
  assert.deepEqual([replies(), node.all(ERROR)], [[false], []]);
});

await test("a recalled turn does not create its object", async (t) => {
  const onActivate = t.mock.fn();
  const { node, invoke } = await host(t, { persistence: "none", onActivate });
  node.send(invoke(add), recall(1));
  assert.deepEqual([await node.outcomes(1), onActivate.mock.callCount()], [[EXPIRED], 0]);
});

await test("a blocking handler keeps its slot, and delays no report before it", async (t) => {
  let now = 1;
  t.mock.method(performance, "now", () => now);
  const { node, invoke } = await host(t, { persistence: "none" });
  const slow: Body = () => Promise.resolve().then(() => now += 50);
  for (const turns of [3, 6]) { // first the method is unknown, and then known to be slow
    node.send(invoke(add), invoke(slow, "other", 2), invoke(add, "write", 3));
    await node.outcomes(turns);
  }
  assert.deepEqual(node.entries.map((entry) => entry[3]), [0, 50_000, 0, 0, 50_000, 0]);
  assert.deepEqual([node.frames.length, node.released], [6, []]);
});

await test("each handler or hook that waits releases its slot once", async (t) => {
  const { wait, open } = gate();
  const { node, invoke } = await host(t,
    { onActivate: ({ idBytes }: Context) => idBytes[0] === 2 && wait() });
  node.send(...Array.from({ length: 200 }, () => invoke(wait, "read")), activate(201, 2));
  await node.until(() => node.released.length === 201);
  open();
  await node.until(() => node.entries.length === 201);
  assert.deepEqual([node.released.length, new Set(node.released).size], [201, 201]);
});

await test("a turn that waits for the lease releases its slot", async (t) => {
  const { node, invoke } = await host(t, { persistence: "none" }, { worker_lease_ms: 20 });
  block(21);
  node.send(invoke(add));
  await node.until(() => node.released.length);
  assert.deepEqual(node.entries, []);
});

await test("a cancelled handler is not reported before it has ended", async (t) => {
  const { node, invoke } = await host(t, { persistence: "none" });
  const { wait, open } = gate();
  node.send(invoke(({ signal }) => once(signal, "abort").then(wait)));
  await node.until(() => node.released.length);
  node.send([ABORT, 0, null, 1], invoke(add, "write", 2));
  await node.until(() => node.entries.length);
  open();
  await node.until(() => node.entries.length === 2);
  assert.deepEqual(node.entries.map(([turn]) => turn), [2, 1]);
});

await test("the reports of a run leave before the ask of its next turn", async (t) => {
  const { node, invoke } = await host(t);
  node.send(invoke(add), invoke((self) => self.entity("t", "other").ask("read")));
  await node.until(() => node.all(ASK).length);
  assert.deepEqual(node.frames.flat().slice(0, 3).map(([kind]) => kind), [REPLY, COMPLETED, ASK]);
});

await test("a node without the feature gets no times and no releases", async (t) => {
  const { node, invoke } = await host(t, {}, { features: OLD });
  node.send(invoke(() => new Promise((done) => setImmediate(done))));
  await node.outcomes(1);
  assert.deepEqual(node.all(COMPLETED), [[COMPLETED, 0, null, [[1, DONE, null]]]]);
});

async function calling(t: TestContext) {
  const node = new MockNode();
  const client = await node.accept((address) => Client.connect(address, QUIET), { features: OLD });
  t.after(() => client.close().then(() => node.socket.close()));
  let answered = 0;
  const answer = async (kind: number, ...body: unknown[]) => {
    const [, , correlation] = await node.until(() => node.all(ASK)[answered]);
    answered++;
    node.send([kind, 0, correlation, ...body]);
  };
  return { entity: client.entity("t", "e"), answer };
}

await test("asks that share a timer end one by one", async (t) => {
  const { entity } = await calling(t);
  t.mock.method(performance, "now", () => 1);
  const first = new AbortController();
  const ends = [first.signal, undefined, undefined].map((signal) => assert.rejects(
    entity.ask("get", 0, { timeoutMs: 1, signal }), signal ? /AbortError/ : { code: "timeout" }));
  first.abort();
  await Promise.all(ends);
});

await test("only a valid time to retry is exposed", async (t) => {
  const { entity, answer } = await calling(t);
  for (const given of [400, -1, 0.5, "400", null, 25 * HOUR_MS]) {
    void answer(ERROR, OVERLOADED, "busy", given);
    await assert.rejects(entity.ask("get", 0, QUIET), ({ code, retryAfterMs }: ShardbusError) =>
      code === "overloaded" && retryAfterMs === (given === 400 ? 400 : undefined));
  }
});

await test("a call with less time than advised ends, and keeps an earlier doubt", async (t) => {
  const { entity, answer } = await calling(t);
  const ask = () => entity.ask("get", 0, { retry: true, ...QUIET });
  void answer(ERROR, OVERLOADED, "busy", HOUR_MS);
  await assert.rejects(ask(), { code: "overloaded", retryAfterMs: HOUR_MS });
  const doubted = assert.rejects(ask(), { code: "unknown_outcome", mayHaveHappened: true });
  await answer(ERROR, TIMEOUT, "late");
  await answer(REPLY, encode(true)); // the nodes deduplicate
  await answer(ERROR, OVERLOADED, "busy", HOUR_MS);
  await doubted;
});

await test("a retry that expires after a refusal reports the overload", async (t) => {
  const { entity, answer } = await calling(t);
  const refused = assert.rejects(entity.ask("get", 0, { ...QUIET, retry: { maxAttempts: 2 } }),
    { code: "overloaded", retryAfterMs: 1 });
  await answer(ERROR, OVERLOADED, "busy", 1);
  await answer(ERROR, EXPIRED_ERROR, "late");
  await refused;
});

await test("retries and watches pause for the advised time", async (t) => {
  const { entity, answer } = await calling(t);
  const [schedule, pauses] = [setTimeout, [] as number[]];
  t.mock.method(globalThis, "setTimeout", (run: () => void, ms: number, ...rest: []) =>
    schedule(run, ms >= HOUR_MS && ms <= 1.5 * HOUR_MS + 1 ? pauses.push(ms) : ms, ...rest));
  for (const call of [() => entity.ask("get", 0, { retry: true, timeoutMs: 5 * HOUR_MS }),
    () => entity.watch("get").next()]) {
    const result = call();
    await answer(ERROR, OVERLOADED, "busy", HOUR_MS);
    await answer(REPLY, encode([Buffer.of(), encode(1)]));
    await result;
  }
  assert.equal(pauses.length, 2);
});
