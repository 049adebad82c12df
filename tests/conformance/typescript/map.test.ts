// shardbus.Map, against ordinary Maps and a model of the node that merges patches.

import assert from "node:assert/strict";
import { test } from "node:test";
import { decode, ExtData } from "@msgpack/msgpack";
import { Map as Tracked, shape } from "shardbus";
import { codecOf, load, type Options, recover } from "./recovery.js";

type Entries = Map<unknown, unknown>;
const tracked = (from: Iterable<[unknown, unknown]> = []): Entries => new Tracked(from as []);
const plain = (from: Iterable<[unknown, unknown]> = []): Entries => new Map(from);
const hall = (make = tracked) => ({ seats: make(), wing: { seats: make() }, count: 0 });
const isMap = (data: Buffer) => data[0]! >> 4 === 8;
const WIDTHS: Record<number, number> = { 0xd3: 9, 0xd6: 6, 0xd4: 3 };

/** Knows only the forms that these tests write. */
function sizeOf(data: Buffer): number {
  const tag = data[0]!;
  if (tag >> 5 === 4) return parts(data).reduce((sum, part) => sum + part.length, 1);
  if (tag === 0xc9 || tag === 0xdb) return data.readUInt32BE(1) + (tag === 0xc9 ? 6 : 5);
  return tag === 0xc4 ? 2 + data[1]! : tag >> 5 === 5 ? 1 + (tag & 31) : WIDTHS[tag] ?? 1;
}

function parts(data: Buffer): Buffer[] {
  let at = 1;
  return Array.from({ length: (data[0]! & 15) * (isMap(data) ? 2 : 1) },
    () => data.subarray(at, at += sizeOf(data.subarray(at))));
}

function entriesOf(data: Buffer): Map<string, Buffer> {
  return new Map(parts(data).flatMap((key, at, all) =>
    at % 2 ? [] : [[key.toString("hex"), all[at + 1]!] as const]));
}

function merge(old: Buffer | undefined, patch: Buffer): Buffer {
  if (patch[0] !== 0xc9 && !(isMap(patch) && old && isMap(old))) return patch;
  const before = entriesOf(old!);
  const after = isMap(patch) ? entriesOf(patch) : before;
  if (isMap(patch)) for (const [key, item] of after) after.set(key, merge(before.get(key), item));
  for (const [key, item] of isMap(patch) ? [] : parts(patch.subarray(6)).map(parts)) {
    if (item) after.set(key!.toString("hex"), item);
    else assert(after.delete(key!.toString("hex")));
  }
  return Buffer.concat([Buffer.of(0x80 + after.size),
    ...[...after].flatMap(([key, item]) => [Buffer.from(key, "hex"), item])]);
}

function saver(options: Options, stored?: Buffer, mayPatch = true) {
  const patcher = codecOf(options).patcher(stored)!;
  return (state: unknown) => {
    if (!patcher.follow(state)) return undefined;
    const { data, isPatch } = patcher.report(mayPatch);
    return stored = isPatch ? merge(stored, parts(data as Buffer)[3]!) : data as Buffer;
  };
}

function step(state: ReturnType<typeof hall>, make: typeof plain, dice: number[]): void {
  const [what, where, which, number] = dice as [number, number, number, number];
  const [map, small] = [(where % 3 ? state : state.wing).seats, number % 3];
  const key = ["a", "b", 0, -0, 1, 2n][which % (what % 9 ? 5 : 6)];
  const item = map.get(key);
  if (what < 40) {
    map.set(key, [small, { at: new Date(small * 1000) }, Uint8Array.of(small)][what % 3]);
  } else if (what < 55) map.delete(key);
  else if (what < 70 && map.delete(key)) map.set(key, item);
  else if (what < 85 && item instanceof Uint8Array) item[0] = small;
  else if (what < 92) state.count = small;
  else if (what < 95) state.seats = make(map);
  else if (what === 95) state.seats = plain(map);
  else if (what === 96) state.seats = map;
  else if (what === 97) map.clear();
  else [state.seats, state.wing] = [map, { seats: state.seats }];
}

await test("the store follows a model with ordinary Maps", () => {
  const [options, ordinary] = [{ state: hall }, { state: () => hall(plain) }];
  const codec = codecOf(ordinary);
  for (let seed = 1; seed <= Number(process.env.SEEDS ?? 20); seed++) {
    let random = seed;
    const roll = () => (random = random * 48_271 % 0x7fff_ffff) % 100;
    let [state, model, save] = [hall(), hall(plain), saver(options, undefined, seed % 5 > 0)];
    let stored = save(state)!;
    for (let turn = 0; turn < 150; turn++) {
      const before = codec.packState(model);
      for (let steps = roll() % 4; steps--;) {
        const dice = [roll(), roll(), roll(), roll()];
        step(state, tracked, dice);
        step(model, plain, dice);
      }
      const [saved, after] = [save(state), codec.packState(model)];
      stored = saved ?? stored;
      assert.deepEqual(codec.packState(load(stored, ordinary)), after, `seed ${seed}`);
      assert.equal(!saved, Buffer.compare(before, after) === 0, `seed ${seed}`);
      if (roll() > 3) continue;
      state = load(stored, options) as typeof state;
      [model, save] = [load(stored, ordinary) as typeof state, saver(options, stored)];
    }
  }
});

await test("a value cannot be changed in place, even through an earlier reference", () => {
  const seat = { notes: [1], at: new Date(0), tags: new Set([1]), more: new Map([[1, [1]]]) };
  const stateShape = shape.trackedMap("", { notes: shape.list(0), at: new Date(0),
    tags: shape.set(0), more: shape.map(0, shape.list(0)) });
  const seats = new Tracked([["a", seat]]);
  const back = recover(seats, { stateShape }) as typeof seats;
  assert.deepEqual(back, seats);
  for (const one of [seat, back.get("a")!]) {
    for (const change of [() => Object.assign(one, { notes: [] }), () => one.notes.push(1),
      () => one.at.setTime(1), () => one.tags.add(2), () => one.more.clear(),
      () => one.more.get(1)!.pop()]) assert.throws(change, TypeError);
  }
});

await test("a save reads and reports only the changed entry, also after a scan", (context) => {
  const options = { state: () => ({ seats: tracked() }),
    stateShape: { seats: shape.map(0, { at: new Date(0) }) } };
  const seats = plain(Array.from({ length: 1000 }, (_, key) => [key, { at: new Date(0) }]));
  const stored = codecOf(options).packState({ seats });
  const state = load(stored, options) as { seats: Entries };
  const patcher = codecOf(options).patcher(stored)!;
  assert(!patcher.follow(state) && [...state.seats.values()].length);
  const { mock } = context.mock.method(Date.prototype, "getTime");
  state.seats.set(7, { at: new Date(1000) });
  assert(patcher.follow(state) && mock.callCount() === 1);
  const patch = decode(patcher.report(true).data) as [string, 1, 1, { seats: ExtData }];
  assert.deepEqual([...patch.slice(0, 3), decode(patch[3].seats.data as Buffer)],
    ["$patch", 1, 1, [[7, { at: new Date(1000) }]]]);
});

await test("changed entries are checked, and a refusal does not hide other changes", () => {
  for (const [key, item, text] of [["a", NaN, /state\.seats\.a is NaN/], [[1], 1, /twice/],
    [2, 1, /twice/], ["a", [undefined], /seats\.a\[0\]/], ["a", new URL("a:b"), /plain/]]) {
    const [state, save] = [hall(), saver({ state: hall })];
    state.seats.set([1], 0).set(2n, 0);
    save(state);
    state.seats.set("b", 1).set(key, item);
    assert.throws(() => save(state), { text });
    state.seats.delete(key);
    assert.deepEqual(load(save(state)!, { state: hall }), state);
  }
});

await test("the state itself is a map, which two entities share", () => {
  const [state, saves] = [tracked(), [saver({ state: tracked }), saver({ state: tracked })]];
  for (const [at, item] of [1, 2, new ExtData(80, Uint8Array.of(0x90)), 3n, 4, 5n, 6].entries()) {
    state.set(`k${at}`, item).delete(`k${at - 2}`);
    assert.deepEqual(load(saves[at % 3 >> 1]!(state)!, { state: tracked }), state);
  }
});
