// Behaviour that the shared scenarios cannot express. typescript_test.py starts the node.

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { decode, encode } from "@msgpack/msgpack";
import {
  Client, type Context, defineEntity, type EntityType, pack, Rejected, shape, ShardbusError,
  UndeliveredError, unpack, Worker,
} from "shardbus";
import { Dealer } from "zeromq";

const ADDRESS = process.env.NODE_ADDRESS!;
const QUIET = { timeoutMs: 30_000, warn: () => undefined };
const LONG = { timeoutMs: 30_000 };

const client = await Client.connect(ADDRESS, QUIET);

async function hosting(types: EntityType[], work: () => Promise<void>): Promise<void> {
  const worker = await Worker.start(ADDRESS, types, QUIET);
  await work().finally(() => worker.stop(LONG));
}

function gate(): { opened: Promise<void>; open: () => void } {
  let open!: () => void;
  return { opened: new Promise((done) => open = done), open };
}

await test("values keep their integers, and refuse what would be lost", () => {
  assert.equal(Buffer.from(pack(2 ** 32)).toString("hex"), "cf0000000100000000");
  assert.deepEqual(pack(5n), pack(5));
  const value = [2 ** 53 - 1, 2n ** 53n, -(2n ** 63n), 1e300, new Date(5), { a: null }];
  assert.deepEqual(unpack(pack(value)), value);
  const cyclic: unknown[] = [];
  cyclic.push(cyclic);
  for (const bad of [2n ** 64n, new WeakMap(), cyclic, "\ud800", () => 1, new Date(NaN),
    Promise.resolve(), new Float32Array(1), JSON.parse('{"__proto__": 1}') as object]) {
    assert.throws(() => pack({ bad }), { code: "invalid_argument" });
  }
  assert.throws(() => unpack(Uint8Array.of(0x92, 1)), { code: "decode_failed" });
  assert.throws(() => pack({ total: NaN }, "stored"), { code: "invalid_argument" });
  assert.deepEqual(unpack(pack(NaN, "moved")), NaN);
});

await test("thousands of open asks each get their own reply", async () => {
  const { opened, open } = gate();
  const numbers = Array.from({ length: 2500 }, (_, number) => number);
  const echo = defineEntity("late_echo", { handlers: {
    async echo(_, number: number) {
      if (number === numbers.at(-1)) open();
      await opened;
      return number;
    },
  } });
  await hosting([echo], async () => assert.deepEqual(await Promise.all(numbers.map(
    (number) => client.entity(echo, String(number)).ask("echo", number, LONG))), numbers));
});

await test("calls that travel together keep their own outcomes", async () => {
  const mixed = defineEntity("mixed", {
    persistence: "state", maxConcurrency: 2, redelivery: {},
    state: () => ({ total: 0 }),
    handlers: {
      add({ state }, step: number) {
        if (step === 10) return new Rejected("before");
        state.total++;
        if (step === 20) return new Rejected("after");
        if (step === 30) throw new Error("on purpose");
        return step === 40 ? setTimeout(20, state.total) : state.total;
      },
    },
    queries: { get: ({ state }) => state.total },
  });
  const errors = new Map([[10, "rejected"], [20, "rejected"], [30, "handler_failed"]]);
  const steps = Array.from({ length: 600 }, (_, index) => index % 200);
  await hosting([mixed], async () => {
    const results = await Promise.all(steps.map((step) => client.entity("mixed", "m")
      .ask(step % 7 ? "add" : "get", step, LONG).catch(({ code }: ShardbusError) => code)));
    let total = 0;
    assert.deepEqual(results,
      steps.map((step) => errors.get(step) ?? (step % 7 ? ++total : total)));
  });
});

await test("a cancelled handler counts against the limit until its work has ended", async () => {
  const callers = Array.from({ length: 5 }, () => new AbortController());
  const order: string[] = [];
  const limited = defineEntity("limited", {
    maxConcurrency: 1, cancellable: ["work"],
    handlers: {
      async work({ signal }, caller: number) {
        order.push("start");
        callers[caller]!.abort();
        await once(signal, "abort");
        await client.entity("echo", "e").ask("echo", 0, LONG);
        order.push("end");
      },
      last: () => order,
    },
  });
  await hosting([limited], async () => {
    await Promise.allSettled(callers.map(({ signal }, caller) =>
      client.entity(limited, String(caller)).ask("work", caller, { signal, ...LONG })));
    assert.deepEqual(await client.entity(limited, "z").ask("last", undefined, LONG),
      callers.flatMap(() => ["start", "end"]));
  });
});

await test("an unknown error number survives", () => {
  const { code, number, retry, mayHaveHappened } = new ShardbusError(60_000, "");
  assert.deepEqual([code, number, retry, mayHaveHappened], ["unknown", 60_000, "no", true]);
});

await test("bad arguments fail alone", async () => {
  const echo = client.entity("echo", "e");
  const bad = [echo.ask("m".repeat(129)), echo.ask("\ud800"), echo.ask("echo", 1, { timeoutMs: 0 }),
    echo.ask("echo", 1, { timeoutMs: NaN }), echo.tell("echo", 1, { operation: "o".repeat(65) }),
    echo.ask("echo", 1, { retry: { maxAttempts: 0 } }), Worker.start(ADDRESS, []),
    Client.connect(ADDRESS, { clientKey: "absent.key_secret", serverKey: "absent.key" })];
  const good = echo.ask("echo", 7, { traceparent: "nonsense", ...LONG });
  await Promise.all(bad.map((call) => assert.rejects(call, { code: "invalid_argument" })));
  assert.equal(await good, 7);
  const secret = "s".repeat(40);
  await assert.rejects(Client.connect(ADDRESS, { clientKey: secret, serverKey: secret }),
    (error: ShardbusError) => error.code === "invalid_argument" && !error.text.includes(secret));
  await assert.rejects(Client.connect(ADDRESS, { cluster: "other", ...LONG }),
    { code: "cluster_mismatch" });
  for (const definition of [{ shards: 0 }, { persistence: "state" }, { handlers: { $x: () => 1 } },
    { persistence: "events", state: () => 0 }] as const) {
    assert.throws(() => defineEntity("bad", definition as object), { code: "invalid_argument" });
  }
});

await test("a host name works, and a closed client refuses calls", async () => {
  const named = await Client.connect(ADDRESS.replace("127.0.0.1", "localhost"), LONG);
  assert.equal(await named.entity("echo", "e").ask("echo", 1, LONG), 1);
  await named.close();
  await assert.rejects(named.entity("echo", "e").ask("echo", 1, { retry: true }),
    { code: "stopped" });
});

await test("calls are typed, queries overlap, and one signal aborts many", async () => {
  const [arrived, finish] = [gate(), gate()];
  let waiting = 0;
  const room = defineEntity("room", {
    state: () => ({ name: "" }),
    handlers: { rename: ({ state }, name: string) => state.name = name },
    queries: {
      async wait() {
        if (++waiting === 2) arrived.open();
        await finish.opened;
      },
    },
  });
  await hosting([room], async () => {
    const hall = client.entity(room, "hall");
    assert.equal(await hall.ask("rename", "a", LONG) satisfies string, "a");
    // @ts-expect-error There is no such method.
    await assert.rejects(hall.ask("paint", undefined, LONG), { code: "no_such_method" });
    // @ts-expect-error The name is a string.
    await hall.tell("rename", 1);
    const controller = new AbortController();
    const asks = Array.from({ length: 50 }, () => assert.rejects(
      hall.ask("wait", undefined, { signal: controller.signal, ...LONG }), { name: "AbortError" }));
    await arrived.opened;
    controller.abort();
    await Promise.all(asks);
    finish.open();
  });
});

await test("a failed durable turn sends nothing, and cannot act later", async () => {
  let kept!: Context<{ value: unknown }>;
  const vault = defineEntity("vault", {
    persistence: "state",
    state: (): { value: unknown } => ({ value: 1 }),
    handlers: {
      put(self, unsavable: boolean) {
        kept = self;
        void self.entity("counter", "vault").tell("add", { amount: unsavable ? 100 : 1 });
        if (unsavable) self.state.value = new class Point {}();
      },
    },
    queries: { get: ({ state }) => state.value, erase: (self) => self.erase() },
  });
  await hosting([vault], async () => {
    const [entity, counter] = [client.entity(vault, "v"), client.entity("counter", "vault")];
    await assert.rejects(entity.ask("put", true, LONG), { code: "handler_failed" });
    await assert.rejects(kept.entity("echo", "e").ask("echo"), { code: "stale_owner" });
    await assert.rejects(entity.ask("erase", undefined, LONG), /in a query/);
    await entity.ask("put", false, LONG);
    assert.throws(() => kept.erase(), /after its handler/);
    assert.equal(await entity.ask("get", undefined, LONG), 1);
    while (await counter.ask("get", undefined, LONG) === 0) await setTimeout(10);
    assert.equal(await counter.ask("get", undefined, LONG), 1);
  });
});

await test("a durable turn fails if it ignores a failed tell", async () => {
  const payloads = { large: new Uint8Array(2 << 20), unpackable: new WeakMap() };
  const till = defineEntity("till", {
    persistence: "state",
    state: () => 0,
    handlers: {
      ignore(self, which: keyof typeof payloads) {
        self.state++;
        void self.entity("echo", "e").tell("echo", payloads[which]);
      },
      async notice(self) {
        const tell = () => self.entity("echo", "e").tell("echo", payloads.large);
        tell().catch(() => undefined);
        try {
          await tell();
        } catch {
          self.state++;
        }
        return self.state;
      },
    },
  });
  await hosting([till], async () => {
    const entity = client.entity(till, "t");
    await assert.rejects(entity.ask("ignore", "large", LONG), /handler_failed.*too_large/);
    await assert.rejects(entity.ask("ignore", "unpackable", LONG), { code: "handler_failed" });
    assert.equal(await entity.ask("notice", undefined, LONG), 1);
  });
});

await test("stored data is upgraded, and never read by older code", async () => {
  const version = (version: number, upgrades: boolean) => defineEntity("meter", {
    persistence: "events", version, snapshotEvery: 2,
    state: () => 0,
    apply: (total, amount: number) => total + amount,
    upgradeState: upgrades ? (total: number) => total * 10 : undefined,
    upgradeEvent: upgrades ? (amount: number) => amount * 10 : undefined,
    handlers: { add: (self, amount: number) => (self.emit(amount), self.state) },
  });
  const add = () => client.entity("meter", "m").ask("add", 1, { retry: true, ...LONG });
  const refused = () => assert.rejects(add(), { code: "recovery_failed" });
  await hosting([version(1, false)], async () => {
    for (const total of [1, 2, 3]) assert.equal(await add(), total);
  });
  await hosting([version(2, false)], refused);
  await hosting([version(2, true)], async () => assert.equal(await add(), 31));
  await hosting([version(1, true)], async () => {
    await assert.rejects(client.entity("meter", "m").ask("add", 1, { timeoutMs: 3000 }),
      /recovery_failed: no worker of meter has/);
    const waiting = add();
    await hosting([version(2, true)], async () => assert.equal(await waiting, 32));
  });
});

await test("a handler that tells faster than its target runs is slowed, in order", async () => {
  const seen: number[] = [];
  const [resume, done] = [gate(), gate()];
  const sink = defineEntity("sink", {
    mailboxMessages: 20,
    handlers: {
      async take(_, number: number) {
        await resume.opened;
        if (seen.push(number) === 200) done.open();
      },
      async flood(self) {
        for (let number = 0; number < 200; number++) {
          await self.entity("sink", "slow").tell("take", number);
          if (number % 10 === 0) await self.entity("echo", "e").ask("echo", 0, LONG);
          if (number === 30) void setTimeout(200).then(resume.open);
        }
      },
    },
  });
  await hosting([sink], async () => {
    await client.entity(sink, "fast").ask("flood", undefined, { timeoutMs: 60_000 });
    await done.opened;
    assert.deepEqual(seen, [...Array(200).keys()]);
  });
});

await test("a worker reads headers that the MessagePack library refuses", async () => {
  const plain = defineEntity("plain", { handlers: { get: () => 7 } });
  await hosting([plain], async () => {
    const socket = new Dealer({ receiveTimeout: 30_000, linger: 0 });
    socket.connect(ADDRESS);
    const headers = JSON.parse('{"__proto__": [-1, -200, 1.5, 5e9], "$chain": [1]}') as object;
    await socket.send(encode([2, 0, 1, "plain", "p", "get", null, null, 30_000, 0,
      { ...headers, when: new Date() }]));
    const [frame] = await socket.receive().finally(() => socket.close());
    assert.deepEqual(decode(frame!), [3, 0, 1, Buffer.of(7)]);
  });
});

await test("stop gives up on a handler that never ends", async () => {
  const started = gate();
  const stuck = defineEntity("stuck", {
    handlers: { hang: () => new Promise(() => started.open()) },
  });
  const worker = await Worker.start(ADDRESS, [stuck], QUIET);
  const ask = assert.rejects(client.entity(stuck, "s").ask("hang", undefined, LONG),
    { code: "unknown_outcome" });
  await started.opened;
  await assert.rejects(worker.stop({ timeoutMs: 50 }), { code: "timeout" });
  await ask;
});

await test("a stop ends runUntilSignal, and a type without state loses none", async () => {
  const stateless = defineEntity("stateless", { handlers: { one: () => 1 } });
  const worker = await Worker.start(ADDRESS, [stateless], QUIET);
  const listeners = process.listenerCount("SIGTERM");
  await client.entity(stateless, "s").ask("one", undefined, LONG);
  await Promise.all([worker.runUntilSignal(), worker.stop(LONG)]);
  assert.equal(process.listenerCount("SIGTERM"), listeners);
});

await test("a dead letter's payload is rebuilt by a shape", async () => {
  const told = gate();
  let seats: Set<string> | undefined;
  const doomed = defineEntity("doomed", {
    persistence: "state",
    state: () => ({}),
    redelivery: { maxAttempts: 2, backoffMs: 0 },
    handlers: {
      start: (self) => self.entity("doomed", "other").tell("fail", new Set(["a"])),
      fail() { throw new Error("on purpose"); },
    },
    onDeadLetter(_, letter) {
      seats = letter.payloadAs(shape.set(""));
      told.open();
    },
  });
  await hosting([doomed], async () => {
    await client.entity(doomed, "d").ask("start", undefined, LONG);
    await told.opened;
  });
  assert.deepEqual(seats, new Set(["a"]));
});

await test("deployment options of the wrong kind are refused", () => {
  for (const bad of [{ redelivery: 5 }, { redelivery: { attempts: 5 } }, { redelivry: {} },
    { redelivery: { maxAttempts: 0 } }, { methodRedelivery: new Map() }, { roles: "gpu" },
    { roles: [1] }, { spreadZones: "no" }, { onDeadLetter: "run" }] as object[]) {
    assert.throws(() => defineEntity("bad", bad), { code: "invalid_argument" });
  }
});

await test("stop reports a state that it could not save", async () => {
  const tags = defineEntity("tags", {
    state: () => new class Tags extends Set<string> {}(),
    handlers: { add: ({ state }, tag: string) => state.add(tag).size },
  });
  const worker = await Worker.start(ADDRESS, [tags, tags], QUIET); // a repeat is allowed
  await client.entity(tags, "t").ask("add", "a", LONG);
  await assert.rejects(worker.stop(LONG), { code: "unknown_outcome", text: /tags "t" was not/ });
});

await test("stop hands a long backlog to the next host", async () => {
  const started = gate();
  const queue = (pauseMs: number) => defineEntity("queue", {
    state: () => ({ count: 0 }),
    handlers: {
      async next({ state }, number: number) {
        started.open();
        if (pauseMs) await setTimeout(pauseMs);
        if (state.count === number) state.count++; // so that disorder shows as well
        return state.count;
      },
    },
  });
  const first = await Worker.start(ADDRESS, [queue(500)], QUIET);
  const entity = client.entity("queue", "q");
  for (let number = 0; number < 300; number++) await entity.tell("next", number);
  await Promise.all([client.flush(), started.opened]);
  await hosting([queue(0)], async () => {
    await first.stop(LONG);
    assert.equal(await entity.ask("next", -1, LONG), 300);
  });
});

await test("flush reports the tells that a broken connection took, once", async () => {
  const sockets: Socket[] = [];
  const proxy = createServer((near) => {
    const far = connect(Number(ADDRESS.split(":")[2]), "127.0.0.1");
    sockets.push(near, far);
    for (const socket of [near, far]) socket.on("error", () => undefined);
    near.pipe(far).pipe(near);
  }).listen(0, "127.0.0.1");
  await once(proxy, "listening");
  const behind = await Client.connect(`127.0.0.1:${(proxy.address() as AddressInfo).port}`, QUIET);
  sockets.at(-2)!.unpipe();
  for (let count = 0; count < 3; count++) await behind.entity("echo", "e").tell("echo");
  for (const socket of sockets) socket.destroy();
  await assert.rejects(behind.flush(),
    (error) => error instanceof UndeliveredError && error.count === 3);
  await behind.entity("echo", "e").tell("echo");
  await behind.close();
  proxy.close();
  for (const socket of sockets) socket.destroy();
});

await client.close();
