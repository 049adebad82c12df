// What a JavaScript value is, and whether its MessagePack form holds all of it.

import { isDeepStrictEqual } from "node:util";
import { ExtData } from "@msgpack/msgpack";
import { GUARDED, TrackedMap } from "./tracked-map.js";

export type Fields = Record<string, unknown>;
export type Kind = "undefined" | "null" | "boolean" | "number" | "bigint" | "string" | "symbol"
  | "function" | "record" | "list" | "set" | "map" | "date" | "buffer" | "bytes" | "extension"
  | "instance";

export const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

const CLASSES = [[Array, "list"], [Set, "set"], [Map, "map"], [Date, "date"], [Buffer, "buffer"],
  [Uint8Array, "bytes"], [ExtData, "extension"], [TrackedMap, "map"]] as const;
const KINDS = new Map<unknown, Kind>(CLASSES.map(([type, kind]) => [type.prototype, kind]));

/** An instance of a subclass is an `"instance"`. */
export function kindOf(value: unknown): Kind {
  const type = typeof value;
  if (type !== "object") return type;
  if (value === null) return "null";
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null ? "record"
    : KINDS.get(prototype) ?? "instance";
}

/** Returns what is left of an instance without its class. */
export function baseKindOf(value: unknown): Kind {
  if (Array.isArray(value)) return "list";
  return CLASSES.find(([type]) => value instanceof type)?.[1]
    ?? (Object.prototype.toString.call(value) === "[object Object]" ? "record" : "instance");
}

function isData(value: object, key: string): boolean {
  const property = Object.getOwnPropertyDescriptor(value, key)!;
  return property.enumerable! && property.writable !== undefined;
}

/** Returns the key of a property that would be lost, or would stop being a getter. */
export function hiddenKeyOf(value: object, kind: Kind): string | symbol | undefined {
  switch (kind) {
    case "record":
      for (const key of Object.getOwnPropertyNames(value)) if (!isData(value, key)) return key;
      return Object.getOwnPropertySymbols(value)[0];
    case "list": case "bytes": case "buffer": {
      const items = value as unknown[] | Uint8Array;
      // Listing the keys makes a string of every index, which the comparison avoids.
      const copy = items.length > 16 && (Array.isArray(items) ? items.slice() : items.subarray());
      if (copy && isDeepStrictEqual(items, copy)) return undefined;
      return Object.keys(items)[items.length] ?? Object.getOwnPropertySymbols(items)[0];
    }
    default:
      return kind === "extension" || GUARDED.has(value) ? undefined : Reflect.ownKeys(value)[0];
  }
}

const MATCH_KEYS: unknown[] = ["index", "input", "groups", "indices"];

/**
 * Like `hiddenKeyOf`, but passes over what a program does not expect to be stored: data that it has
 * hidden on purpose, such as a cache, and what a regular expression adds to its match.
 */
export function essentialKeyOf(value: object, kind: Kind): string | symbol | undefined {
  const isMatch = kind === "list" && "input" in value && "groups" in value;
  const indexed = Array.isArray(value) || value instanceof Uint8Array;
  return Reflect.ownKeys(value).find((key) => {
    const property = Object.getOwnPropertyDescriptor(value, key)!;
    if (!("value" in property) || typeof property.value === "function") return true;
    return kind !== "record" && property.enumerable && typeof key === "string"
      && !(indexed && /^\d+$/.test(key)) && !(isMatch && MATCH_KEYS.includes(key));
  });
}
