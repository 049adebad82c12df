// Copies and compares plain data without packing it. The entries of a TrackedMap are frozen, so a
// copy shares them, and a comparison needs only those that were set since.

import { isDeepStrictEqual } from "node:util";
import { type Fields, kindOf } from "./kinds.js";
import { EDITS, LOOSE, TrackedMap } from "./tracked-map.js";

const MAX_DEPTH = 100;

type Entries = Map<unknown, unknown>;

/**
 * Throws for what a copy could not stand for: an instance, a function, a getter or a cycle.
 * `copies` gets each object with its copy.
 */
export function copyOf(value: unknown, copies = new Map<object, unknown>(), depth = 0): unknown {
  if (typeof value !== "function" && (typeof value !== "object" || !value)) return value;
  if (depth > MAX_DEPTH) throw new RangeError("the state is cyclic");
  const copy = copies.get(value) ?? copyObject(value, (part) => copyOf(part, copies, depth + 1));
  copies.set(value, copy);
  return copy;
}

function copyObject(value: object, copy: (part: unknown) => unknown): unknown {
  switch (kindOf(value)) {
    case "record": {
      const fields = (Object.getPrototypeOf(value) ? {} : Object.create(null)) as Fields;
      for (const key of Reflect.ownKeys(value)) {
        const property = Object.getOwnPropertyDescriptor(value, key)!;
        if (!("value" in property)) throw new TypeError("the state has a getter");
        const item = copy(property.value);
        if (property.enumerable && key !== "__proto__") fields[key as string] = item;
        else Object.defineProperty(fields, key, { ...property, value: item });
      }
      return fields;
    }
    case "list": return (value as unknown[]).map(copy);
    case "set": return new Set(Array.from(value as Set<unknown>, copy));
    case "map": {
      const map: Entries = value instanceof TrackedMap ? new TrackedMap() : new Map();
      const frozen = value instanceof TrackedMap && !LOOSE.has(value);
      (value as Entries).forEach(frozen ? (item, key) => Map.prototype.set.call(map, key, item)
        : (item, key) => map.set(copy(key), copy(item)));
      pairUp(value as Entries, map);
      return map;
    }
    case "date": return new Date(value as Date);
    case "buffer": return Buffer.from(value as Buffer);
    case "bytes": return new Uint8Array(value as Uint8Array);
    case "extension": return value;
    default: throw new TypeError("the state is not plain data");
  }
}

function pairUp(...equal: Entries[]): void {
  const pair = {};
  for (const map of equal) if (map instanceof TrackedMap) EDITS.set(map, { pair, edits: [] });
}

function hadEqualEdits(a: Entries, b: Entries): boolean {
  const [x, y] = [EDITS.get(a), EDITS.get(b)];
  return !!x && x.pair === y?.pair && !LOOSE.has(a) && !LOOSE.has(b)
    && x.edits.length === y.edits.length
    && x.edits.every(([key, set], at) => key === y.edits[at]![0] && set === y.edits[at]![1]
      && !differenceOf(a.get(key), b.get(key)));
}

/** Returns the path to the first difference. One of the two must be free of cycles. */
export function differenceOf(a: unknown, b: unknown): unknown[] | undefined {
  if (Object.is(a, b)) return undefined;
  const kind = kindOf(a);
  if (kind !== kindOf(b)) return [];
  switch (kind) {
    case "record": {
      const [x, y] = [a as Fields, b as Fields];
      for (const key of Object.keys(x)) {
        const path = differenceOf(x[key], y[key]);
        if (path) return [key, ...path];
      }
      const added = Object.keys(y).find((key) => !Object.hasOwn(x, key) && y[key] !== undefined);
      return added === undefined ? undefined : [added];
    }
    case "list": {
      const [x, y] = [a as unknown[], b as unknown[]];
      return x.length !== y.length || x.findIndex((item, at) => differenceOf(item, y[at])) >= 0
        ? [] : undefined;
    }
    case "set": return differenceOf([...a as Set<unknown>], [...b as Set<unknown>]);
    case "map": {
      const [x, y] = [a as Entries, b as Entries];
      const path = hadEqualEdits(x, y) ? undefined : differenceOf([...x.keys()], [...y.keys()])
        ?? differenceOf([...x.values()], [...y.values()]);
      if (!path) pairUp(x, y);
      return path;
    }
    default: return isDeepStrictEqual(a, b) ? undefined : [];
  }
}

/** Returns a value that equals `wanted`: `live` itself, if that is equal or among the `own`. */
export function overwrite(live: unknown, wanted: unknown, own: unknown[]): unknown {
  if (!differenceOf(live, wanted)) return live;
  const kind = kindOf(live);
  if (kind !== kindOf(wanted) || !own.includes(live) || Object.isFrozen(live)) {
    return copyOf(wanted);
  }
  if (kind === "record") {
    const [fields, source] = [live as Fields, wanted as Fields];
    for (const key of Object.keys(fields)) if (!Object.hasOwn(source, key)) delete fields[key];
    for (const key of Object.keys(source)) fields[key] = overwrite(fields[key], source[key], own);
  } else if (kind === "list" || kind === "map" || kind === "set") {
    refill(live as object, copyOf(wanted) as object);
  } else {
    return copyOf(wanted);
  }
  return live;
}

/** Gives `to` the parts of `from`, which must be plain data of the same kind. */
export function refill(to: object, from: object, part = (item: unknown) => item): void {
  if (to instanceof Map || to instanceof Set) {
    to.clear();
    (from as Entries).forEach(
      (item, key) => to instanceof Map ? to.set(part(key), part(item)) : to.add(part(item)));
  } else if (to instanceof Date) {
    to.setTime(Number(from));
  } else if (to instanceof Uint8Array) {
    to.set(from as Uint8Array);
  } else {
    for (const key of Object.keys(to)) Reflect.deleteProperty(to, key);
    if (Array.isArray(to)) to.length = (from as unknown[]).length;
    for (const [key, item] of Object.entries(from)) Reflect.set(to, key, part(item));
  }
}

/** Takes the `copies` of `copyOf`, and makes each original hold again what it held then. */
export function revert(copies: ReadonlyMap<object, unknown>): void {
  const originals = new Map([...copies].map(([original, copy]) => [copy, original]));
  for (const [original, copy] of copies) {
    if (!differenceOf(original, copy)) continue;
    refill(original, copy as object, (item) => originals.get(item) ?? item);
  }
}

/** Returns the value and all that it holds, also in the public fields of instances. */
export function partsOf(value: unknown): Set<unknown> {
  const parts = new Set([value]);
  for (const part of parts) {
    if (typeof part !== "object" || !part || ArrayBuffer.isView(part)) continue;
    if (part instanceof Map || part instanceof Set) {
      part.forEach((item: unknown, key: unknown) => parts.add(key).add(item));
    } else {
      for (const [, item] of dataOf(part)) parts.add(item);
    }
  }
  return parts;
}

/** Like Object.entries, but runs no getter. */
export function dataOf(value: object): [string, unknown][] {
  return Object.keys(value).map((key) => [key, Object.getOwnPropertyDescriptor(value, key)!.value]);
}
