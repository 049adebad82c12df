// Checks of arguments. A node discards the rest of a frame after one malformed envelope, so a bad
// value must fail before it is batched with other calls.

import { inspect } from "node:util";
import { ShardbusError } from "./errors.js";

export const DAY_MS = 86_400_000;
export const YEAR_MS = 365 * DAY_MS;

export function invalid(what: string, value: unknown, remedy: string): ShardbusError {
  const shown = inspect(value, { maxStringLength: 80, maxArrayLength: 8, depth: 0 });
  return new ShardbusError("invalid_argument", `${what} is ${shown}; ${remedy}`);
}

export function text(what: string, value: unknown, least: number, most: number): string {
  if (typeof value === "string" && value.length >= least && value.isWellFormed()
      && (value.length * 3 <= most || Buffer.byteLength(value) <= most)) {
    return value;
  }
  throw invalid(what, value, `use a well-formed string of ${least} to ${most} bytes in UTF-8`);
}

/** Returns a copy, or the UTF-8 of a string. */
export function bytes(what: string, value: unknown, most: number): Uint8Array {
  if (typeof value === "string") return Buffer.from(text(what, value, 0, most));
  if (value instanceof Uint8Array && value.length <= most) return new Uint8Array(value);
  throw invalid(what, value, `use a string or Uint8Array of at most ${most} bytes`);
}

export function integer(what: string, value: unknown, least: number, most: number): number {
  if (typeof value === "number" && Number.isInteger(value) && value >= least && value <= most) {
    return value;
  }
  throw invalid(what, value, `use an integer from ${least} to ${most}`);
}

/** Rounds up to whole milliseconds. */
export function duration(what: string, value: unknown, least = 1, most = DAY_MS): number {
  return integer(what, typeof value === "number" ? Math.ceil(value) : value, least, most);
}

export function record(what: string, value: unknown): Record<string, unknown> {
  if (typeof value === "object" && value && !(Symbol.iterator in value)) return { ...value };
  throw invalid(what, value, "use a plain object");
}

/** Returns the position of the value, which is its number on the wire. */
export function choice(what: string, value: string, choices: readonly string[]): number {
  if (choices.includes(value)) return choices.indexOf(value);
  throw invalid(what, value, `use one of ${choices.join(", ")}`);
}
