// Random nested values come back equal, or their write is refused. Only a type that is not strict
// may convert one, with a warning.

import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { encode } from "@msgpack/msgpack";
import { pack, shape, ShardbusError, unpack } from "shardbus";
import { codecOf, load, type Options } from "./recovery.js";

interface Type { declared: unknown; make: () => unknown }

let random = 0;
let spoils = false;

function pick<Item>(items: readonly Item[]): Item {
  random = (Math.imul(random, 1_664_525) + 1_013_904_223) >>> 0;
  return items[Math.floor(random / 2 ** 32 * items.length)]!;
}

const EDGES = [0, 4, 5, 7, 8, 15, 16, 31, 32, 53].flatMap((bits) =>
  [2 ** bits - 1, 2 ** bits, -(2 ** bits), -(2 ** bits) - 1]);
const LEAVES: [declared: unknown, values: unknown[]][] = [
  [0, [...EDGES, -0, -0, 0.1, 1e300, Infinity]],
  [0n, [...EDGES.map(BigInt), -(2n ** 63n), 2n ** 64n - 1n]],
  [shape.float, [2, -0, NaN]],
  [false, [true, false]],
  ["", ["", "2", "1", "__proto__", "größer😀", "\u0100", "\ufffd", `\ufeff${"x".repeat(300)}`]],
  [new Date(0), [0, -1, 1234, 8.64e15, -8.64e15].map((ms) => new Date(ms))],
  [Buffer.of(), [Buffer.of(), Buffer.of(1), Buffer.alloc(65_535), Buffer.alloc(65_536)]],
  [Uint8Array.of(), [Uint8Array.of(1, 2).subarray(1), new Uint8Array(65_536)]],
  [shape.enum("a", 2), ["a", 2]],
  [shape.uuid, ["123e4567-e89b-12d3-a456-426614174000"]],
];
const cycle: unknown[] = [];
cycle.push(cycle);
const UNSUPPORTED = [cycle, 2n ** 64n, "\ud800", { "\udc00": 1 }, Symbol(), () => 1, /x/,
  new Date(NaN), new Float64Array(1), new Uint8ClampedArray(1), new ArrayBuffer(1), new WeakMap(),
  new Error(), Object(1), new class Point { x = 1; }(), new class Stack extends Array {}(),
  new class Day extends Date {}(0), new class Cache extends Map {}(), new Array(2), [undefined],
  JSON.parse('{"__proto__": {}}'), { [Symbol()]: 1 }, { get x() { return 1; } },
  Object.defineProperty({}, "x", { value: 1 }), Object.create({ x: 1 }),
  ...[[], Array(20).fill(0), new Set(), new Date(0), Buffer.alloc(20)]
    .map((value) => Object.assign(value, { x: 1 }))] as unknown[];

/** Unlike deepEqual, this shows order, getters and properties that are not enumerable. */
function fingerprint(value: unknown): string {
  if (typeof value !== "object" || !value) return inspect(value);
  if (value instanceof Uint8Array) return `${value.length} bytes`;
  if (value instanceof Set || value instanceof Map) return fingerprint([...value]);
  if (value instanceof Date) return value.toISOString();
  return `{${Object.entries(Object.getOwnPropertyDescriptors(value))
    .map(([key, property]) => `${key}:${fingerprint(property.value)}`).join()}}`;
}

function randomType(depth: number): Type {
  const { declared, make } = depth ? container(randomType(depth - 1), randomType(depth >> 1))
    : leaf();
  return { declared,
    make: () => spoils && pick([true, false, false]) ? pick(UNSUPPORTED) : make() };
}

function leaf(): Type {
  const [declared, values] = pick(LEAVES);
  return { declared, make: () => pick(values) };
}

function container(a: Type, b: Type): Type {
  const some = ({ make }: Type) => Array.from({ length: pick([0, 1, 2, 3]) }, make);
  const distinct = (type: Type) => spoils ? some(type)
    : [...new Map(some(type).map((item) => [fingerprint(item), item])).values()];
  const [x, y] = [a.declared, b.declared];
  const [declared, make] = pick<[unknown, () => unknown]>([
    [shape.list(x), () => some(a)],
    [shape.set(x), () => new Set(distinct(a))],
    [shape.map(y, x), () => new Map(distinct(b).map((key) => [key, a.make()]))],
    [shape.tuple(x, y), () => [a.make(), b.make()]],
    [shape.list(shape.optional(x)), () => [pick([undefined, a.make()])]],
    [{ x: shape.nullable(x), y }, () => ({ y: b.make(), x: pick([null, a.make()]) })],
    [shape.dictionary(x), () => ({ constructor: a.make(), 7: a.make() })],
    [shape.dictionary(x), () => ({ __proto__: null, [pick(["k", "1"])]: a.make() })],
    [shape.variant({ A: { v: x }, B: { v: y } }),
      () => pick([{ $type: "A", v: a.make() }, { v: b.make(), $type: "B" }])],
  ]);
  return { declared, make };
}

function check(state: unknown, options: Options, mayRefuse: boolean): void {
  let data: Uint8Array;
  let warning: string | undefined;
  try {
    data = codecOf(options).packState(state, (text) => warning = text);
  } catch (error) {
    if (mayRefuse && error instanceof ShardbusError && /^state\.v.*; \w/s.test(error.text)) return;
    throw error;
  }
  const recovered = load(data, options);
  if (warning && options.strictState === false) return assert.match(warning, /state\.v/);
  assert.deepEqual(recovered, state);
  assert.equal(fingerprint(recovered), fingerprint(state));
}

await test("a state comes back equal or is refused, and a declared one is not refused", () => {
  for (let seed = 1; seed <= Number(process.env.SEEDS ?? 1200); seed++) {
    random = Math.imul(seed, 0x9e37_79b1);
    spoils = seed % 2 === 0;
    const { declared, make } = randomType(pick([0, 0, 1, 1, 2, 3]));
    const state = { v: make() };
    try {
      check(state, { stateShape: { v: declared } }, spoils);
      check(state, { stateShape: { v: randomType(pick([0, 1])).declared } }, true);
      const other = pick([null, undefined, 0, new Set(), new Map(), {}, []]);
      for (const v of [state.v, other]) {
        check(state, { state: () => ({ v }), strictState: pick([true, false]),
          persistence: pick(["none", "state"]) }, true);
      }
    } catch (cause) {
      throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
    }
  }
});

await test("plain data has the library's bytes at every change of width", () => {
  const sized = [0, 15, 16, 31, 32, 255, 256, 65_535, 65_536].flatMap((size) => {
    const items = Array<number>(size).fill(0);
    return ["x".repeat(size), "é".repeat(size), new Uint8Array(size), items, { ...items }];
  });
  for (const value of [...EDGES, ...sized, 0.5, null, true, new Date(-1)]) {
    const bytes = encode(value);
    assert.deepEqual(pack(value), bytes);
    assert.deepEqual(encode(unpack(bytes)), bytes);
  }
});
