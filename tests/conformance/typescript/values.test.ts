// Stored values and changed types. typescript_values_test.py starts the node.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { decode, encodeTimeSpecToTimestamp, ExtData } from "@msgpack/msgpack";
import { Client, defineEntity, pack, shape, unpack, Worker } from "shardbus";
import { codecOf, load, type Options, recover } from "./recovery.js";
import { account, sample, showcase } from "./showcase.js";

const ADDRESS = process.env.NODE_ADDRESS!;
const LONG = { timeoutMs: 30_000, warn: () => undefined };

const strict = (initial: unknown): Options => ({ state: () => initial, strictState: true });

function refusesWrite(state: unknown, options: Options, text: RegExp): void {
  assert.throws(() => codecOf(options).packState(state), { code: "invalid_argument", text });
}

function refusesLoad(stored: unknown, options: Options, text: RegExp): void {
  assert.throws(() => load(pack(stored), options), { code: "recovery_failed", text });
}

await test("the initial state declares its sets, maps, bigints and buffers", () => {
  const state = () => ({ a: { set: new Set(), map: new Map() }, debt: 0n, key: Buffer.of() });
  const full = { a: { set: new Set([2n, "x"]), map: new Map([[[1], { at: new Date(5) }]]) },
    debt: -(2n ** 40n), key: Buffer.alloc(70_000) };
  assert.deepEqual(recover(full, { state }), full);
  refusesWrite({ a: { map: new Map([[3, new Set()]]) } }, { state }, /a\.map\[3\].*stateShape/);
  refusesWrite({ a: { set: new Set([[1], [1]]) } }, { state }, /twice/);
});

await test("undeclared bigints and buffers come back, and are plain data for others", () => {
  const state = [5n, 5, -1n, Buffer.of(1), Uint8Array.of(1), -0];
  assert.deepEqual(recover(state), state);
  assert.deepEqual(decode(pack(state, "stored")),
    [5, 5, -1, Uint8Array.of(1), Uint8Array.of(1), -0]);
});

await test("an added field gets its default at every depth", () => {
  const initial = { total: 0, limit: 10n, inner: { on: true, tags: new Map() } };
  assert.deepEqual(recover({ total: 5, inner: { on: false } }, {}, strict(initial)),
    { total: 5, limit: 10n, inner: { on: false, tags: new Map() } });
  const Line = { qty: 1, at: new Date(7), tags: shape.set("") };
  const line = { ...Line, tags: new Set() };
  const lines = recover([{ qty: 7 }, {}], {}, { stateShape: shape.list(Line) }) as typeof line[];
  assert.deepEqual(lines, [{ ...line, qty: 7 }, line]);
  assert.notEqual(lines[0]!.at, lines[1]!.at);
  assert.deepEqual(codecOf({ eventShape: Line }).unpackEvent(1, pack({})), line);
});

await test("a deleted field never comes back with its default", () => {
  const state = () => ({ coupon: "welcome" });
  assert.deepEqual(recover({}, { state }), {});
  refusesWrite({}, strict(state()), /state\.coupon/);
  const stateShape = { coupon: shape.optional("") };
  assert.deepEqual(recover({ coupon: undefined }, { state, stateShape }), { coupon: undefined });
});

await test("a renamed field is refused in every container", () => {
  const [old, Line] = [{ qty: 7 }, { count: 0 }];
  for (const [stored, stateShape] of [[old, shape.optional(Line)], [[old], shape.list(Line)],
    [[old], shape.set(Line)], [[old], shape.tuple(Line)], [{ old }, shape.dictionary(Line)],
    [new Map([[3, old]]), shape.map(0, Line)], [new Map([[old, 3]]), shape.map(Line, 0)],
    [{ ...old, $type: "Line" }, shape.variant({ Line })]]) {
    refusesLoad(stored, { stateShape }, /\.qty is 7.*upgradeState/);
  }
  refusesLoad([old], strict([]), /state\[0\].*stateShape/);
});

await test("a retyped field is refused with strictState, and never coerced without", () => {
  for (const [stored, v] of [[5, false], [5, ""], ["5", 0], [1.5, 0n], [2n ** 53n + 1n, 0],
    [null, 0], ["2027-03-01T18:30:00Z", new Date(0)], [{}, []]]) {
    refusesLoad({ v: stored }, strict({ v }), /state\.v/);
    assert.deepEqual(recover({ v: stored }, { state: () => ({ v }) }), { v: stored });
  }
  refusesLoad([1, 1], { state: () => new Set() }, /repeats/);
});

await test("an upgrade takes a large state, and its result gets the declared types", () => {
  const [ids, lines] = [[...Array(65_537).keys()], new Map([[3, 7]])];
  assert.deepEqual(load(pack({ ids, lines }), {
    ...strict({ seats: new Set(), lines: new Map(), limit: 1 }), version: 2,
    upgradeState: ({ ids, ...rest }: { ids: number[] }) => ({ seats: ids, ...rest }),
  }), { seats: new Set(ids), lines, limit: 1 });
});

await test("times and texts are cut in a message, but not in stored data", () => {
  const at = new ExtData(-1, encodeTimeSpecToTimestamp({ sec: 1.8e9, nsec: 999_999 }));
  assert.deepEqual(unpack(pack(at)), new Date(1.8e12));
  refusesLoad({ at }, {}, /state\.at.*milliseconds/);
  assert.throws(() => load(Uint8Array.of(0xa1, 0xff), {}), /UTF-8/);
});

await test("save and load must restore what the stored form loses", () => {
  const debt = -(2n ** 40n);
  assert.equal(recover(debt, { load: BigInt }), debt);
  refusesWrite({ debts: [debt] }, { ...strict({ debts: [] }), load: (saved) => saved },
    /state\.debts/);
  refusesWrite({ day: new class Day extends Date {}(0) }, { load: (saved) => saved }, /state\.day/);
  refusesWrite(new Set([1]), { save: (set) => [...set as Set<number>] }, /save and load/);
  refusesWrite({ a: 1, b: 2 }, { ...strict({ a: 0, b: 0 }),
    load: (saved: object) => ({ ...saved, b: 0 }) }, /state\.b/);
  assert.throws(() => recover({}, { load: () => undefined }), /load returned nothing/);
});

await test("a type without declarations converts plain data, and warns once per field", () => {
  const hidden = Object.defineProperty({ [Symbol()]: 1 }, "cache", { value: new Map() });
  for (const [v, back] of [[new Array(2), [null, null]], [[1, undefined], [1, null]],
    [[-5_000_000_000n], [-5e9]], [[Buffer.alloc(65_536)], [new Uint8Array(65_536)]], [hidden, {}],
    [/a/.exec("a"), ["a"]]]) {
    for (const options of [{}, { load: (saved: unknown) => saved }, { persistence: "none" }]) {
      const [codec, warnings] = [codecOf(options as Options), [] as string[]];
      for (const w of [0, v, v]) {
        const data = codec.packState({ v, w }, (text) => warnings.push(text));
        assert.deepEqual(load(data, {}), { v: back, w: w && back });
      }
      assert.deepEqual(warnings.map((text) => /state\.\w/.exec(text)![0]), ["state.v", "state.w"]);
    }
    refusesWrite({ v }, { stateShape: { v: shape.any } }, /state\.v/);
  }
  const withGetter = { [Symbol()]: 1, holes: new Array(1), get total() { return 1; } };
  refusesWrite(withGetter, {}, /state\.total/);
  assert.equal(recover(withGetter, { load: () => withGetter }), withGetter);
});

await test("an event of an undeclared kind is neither written nor replayed", () => {
  const event = { $type: "Refunded", amount: 5n };
  assert.throws(() => account.codec.packEvent(event, LONG.warn), /Deposited or Withdrawn/);
  assert.throws(() => account.codec.unpackEvent(1, pack(event)), { code: "recovery_failed" });
});

await test("a near miss of a hook or shape is refused", () => {
  const hook = () => undefined;
  for (const wrong of [{ on_activate: hook }, { laod: hook, strictState: true }, { state: {} },
    { persistance: "state" }, { *onActivate() { yield; } }, { stateShape: { items: [] } },
    { payloadShapes: { absent: 0 } }]) {
    assert.throws(() => defineEntity("t", wrong as object), { code: "invalid_argument" });
  }
  defineEntity("t", { name: "mine", maxActive: 1, onFailure: "resume", reads: "leased" } as object);
});

await test("a near miss that may be the program's own key only warns", ({ mock }) => {
  const warn = mock.method(process, "emitWarning", () => undefined);
  defineEntity("t", { stats: {}, versions: [1], onActivation: () => undefined } as object);
  assert.equal(warn.mock.callCount(), 3);
});

await test("a lossy event is reported once, or refused with strictState", () => {
  const [codec, warnings] = [codecOf({}), [] as string[]];
  for (const item of [1, undefined, undefined]) {
    codec.packEvent([item], (text) => warnings.push(text));
  }
  assert.equal(warnings.length, 1);
  assert.match(warnings[0]!, /event\[0\]/);
  assert.throws(() => codecOf(strict(0)).packEvent([undefined], LONG.warn), /event\[0\]/);
});

// Databases hold these bytes, so every later release has to load them.
await test("stored forms keep their meaning", () => {
  const five = "d30000000000000005";
  for (const [state, hex] of [[5n, five], [[5n], `dd00000001${five}`],
    [{ a: 5n }, `81db0000000161${five}`], [new Map([[1, 5n]]), `df0000000101${five}`],
    [[Buffer.of(1)], "dd00000001c60000000101"],
    [{ __proto__: null, a: 1 }, "df00000001db000000016101"],
    [{ a: -(2n ** 40n) }, "81da000161d3ffffff0000000000"],
    [{ a: 1, b: Buffer.alloc(65_536) }, `82db000000016101da000162c600010000${"00".repeat(65_536)}`],
  ] as const) {
    const options = { state: () => state instanceof Map ? new Map() : null };
    assert.equal(Buffer.from(codecOf(options).packState(state)).toString("hex"), hex);
    assert.deepEqual(load(Buffer.from(hex, "hex"), options), state);
  }
  for (const size of [15, 16, 31, 32, 256]) {
    const items = Array<bigint>(size).fill(1n);
    for (const state of [items, { ...items }, { ["k".repeat(size)]: 1n }]) {
      assert.deepEqual(recover(state), state);
    }
  }
});

await test("the wide forms that Go stores are plain data", () => {
  for (const [hex, state] of [["df00000000", {}], ["df00000001a141d30000000000000005", { A: 5 }],
    ["94dc0000de0000c50000d30000000000000005", [[], {}, Uint8Array.of(), 5]],
    ["c8000cff00000000ffffffffffffffff", new Date(-1000)]] as const) {
    assert.deepEqual(load(Buffer.from(hex, "hex"), {}), state);
  }
});

await test("what 0.2.0 stored still loads, and its messages keep their bytes", () => {
  const old = JSON.parse(readFileSync(process.env.FIXTURE!, "utf8")) as Record<string, string>;
  const bytes = (name: string) => new Uint8Array(Buffer.from(old[name]!, "hex"));
  const plain = { total: 5, large: 2n ** 63n, count: 2 ** 40, debt: -(2 ** 40), at: new Date(1234),
    key: Uint8Array.of(1, 2), lines: { 3: { qty: 7 } }, items: [1, null, "größer"] };
  assert.deepEqual(load(bytes("state"), {}), plain);
  const typed = { state: () => ({ total: 0n, key: Buffer.of(), gone: "initial" }) };
  const state = load(bytes("state"), typed);
  assert.deepEqual(state, { ...plain, total: 5n, key: Buffer.of(1, 2) });
  assert.deepEqual(codecOf(typed).packState(state), bytes("state"));
  assert.deepEqual(codecOf({}).unpackEvent(1, bytes("event")), { kind: "paid", amount: 5 });
  assert.deepEqual(pack({ z: -0, a: [5n, undefined, 2 ** 32, 1e18], gone: undefined,
    b: Buffer.of(1), point: new class { x = 1; }() }), bytes("payload"));
});

const [journal, moving] = (["events", "none"] as const).map((persistence) =>
  defineEntity(`tags-${persistence}`, {
    shards: 1, persistence, snapshotEvery: 2,
    state: () => new Set<bigint>(),
    replyShapes: { add: shape.set(0n) },
    apply: (tags, tag: bigint) => tags.add(tag),
    handlers: {
      add: (self, tag: number) => (self.emit(BigInt(tag)), self.state),
      echo: (_, value: unknown) => value,
    },
  }));
const start = () => Worker.start(ADDRESS, [showcase, account, journal!, moving!], LONG);
const client = await Client.connect(ADDRESS, { ...LONG, retry: true });
let worker = await start();

await test("every kind works in states, payloads and replies", async () => {
  const entity = client.entity(showcase, "s");
  await entity.ask("put", sample(), LONG);
  await entity.passivate(LONG);
  assert.deepEqual(await entity.ask("check", undefined, LONG), []);
  assert.deepEqual(await entity.ask("get", undefined, LONG), sample());
  const untyped = client.entity("showcase", "s");
  const put = (changes: object) => untyped.ask("put", { ...sample(), ...changes }, LONG);
  await put({ at: "2027-03-01T19:30:00.123456+01:00",
    key: Buffer.from(sample().key.replaceAll("-", ""), "hex") });
  assert.deepEqual(await entity.ask("check", undefined, LONG), []);
  assert.deepEqual(await untyped.ask("get", null, { ...LONG, replyShape: { wait: 0n } }),
    { wait: sample().wait });
  for (const at of ["2027-02-30T00:00:00Z", "2027-03-01T18:30:00", 5, undefined]) {
    await assert.rejects(put({ at }), { code: "decode_failed", text: /payload\.at/ });
  }
});

await test("two event kinds with the same fields are told apart", async () => {
  const entity = client.entity(account, "a");
  await entity.ask("deposit", 100n, LONG);
  await entity.ask("withdraw", 30n, LONG);
  await entity.passivate(LONG);
  assert.equal(await entity.ask("get", undefined, LONG), 70n);
});

await test("equal sets are the same message, and keep their order without an id", async () => {
  const echo = (items: unknown[], operation?: string) =>
    client.entity(journal!, "e").ask("echo", new Set(items), { ...LONG, operation });
  const scalars = [-1, 2.5, 10, "aa", "b", "\uffff", "😀"];
  const sorted = [...scalars, { a: 1, b: 2 }, { a: 2, b: 1 }];
  const other = [{ b: 1, a: 2 }, { b: 2, a: 1 }, ...scalars.toReversed()];
  assert.deepEqual(await echo(other, "once"), sorted);
  assert.deepEqual(await echo(sorted, "once"), sorted);
  assert.deepEqual(await echo(other), other);
});

await test("snapshots and moved states keep their types", async () => {
  const entities = [journal!, moving!].map((type) => client.entity(type, "t"));
  for (const entity of entities) for (const tag of [3, 1, 2]) await entity.ask("add", tag, LONG);
  const first = worker;
  worker = await start();
  await first.stop(LONG);
  for (const entity of entities) {
    assert.deepEqual([...await entity.ask("add", 1, LONG)], [3n, 1n, 2n]);
  }
});

await client.close();
await worker.stop(LONG);
