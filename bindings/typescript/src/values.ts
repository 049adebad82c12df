// Payloads, replies, states and events (lib/docs/entities/values.md).

import { Builder } from "./builder.js";
import { describe, ShardbusError } from "./errors.js";
import { inOwnForm } from "./event-forms.js";
import { Reader } from "./reader.js";
import { mayBeEmpty, type Rules, rulesFor, type Use } from "./rules.js";
import { UNDECLARED } from "./shape.js";
import { encode } from "./wire.js";
import { Writer } from "./writer.js";

export const PLAIN = rulesFor("value", "sent");

/** A scalar in such a message has nothing to check or rebuild. */
const isAsSent = ({ use, form }: Rules) => use === "sent" && form === UNDECLARED;
const isScalar = (value: unknown) => typeof value === "number" || typeof value === "boolean"
  || value === null || value === undefined || typeof value === "string" && value.isWellFormed();

/** Returns undefined unless the data is one unsigned integer of up to 32 bits. */
function countIn(packed: Uint8Array): number | undefined {
  const tag = packed[0]!;
  if (packed.length === 1) return tag < 0x80 ? tag : undefined;
  if (tag < 0xcc || tag > 0xce || packed.length !== 1 + (1 << tag - 0xcc)) return undefined;
  let count = 0;
  for (let at = 1; at < packed.length; at++) count = count * 256 + packed[at]!;
  return count;
}

export function write(value: unknown, rules = PLAIN): Uint8Array {
  if (isAsSent(rules) && isScalar(value)) return encode(value);
  const writer = new Writer(rules);
  const packed = writer.pack(value);
  if (writer.loss) throw writer.loss;
  return packed;
}

export function read(packed: Uint8Array | null | undefined, rules = PLAIN,
                     initial?: unknown): unknown {
  try {
    const isNil = !packed?.length || packed.length === 1 && packed[0] === 0xc0;
    if (isNil && mayBeEmpty(rules)) return {};
    if (!packed?.length) return new Builder(rules, true).build(null, rules.form);
    const count = isAsSent(rules) ? countIn(packed) : undefined;
    if (count !== undefined) return count;
    const reader = new Reader(packed, rules.use !== "sent");
    const value = reader.read();
    if (reader.position < packed.length) throw new RangeError("more bytes follow the value");
    if (reader.plain && isAsSent(rules) && !rules.strict) return value;
    const own = rules.followed ? inOwnForm(value, rules.form) : value;
    return new Builder(rules, reader.plain).build(own, rules.form, initial);
  } catch (error) {
    if (error instanceof ShardbusError) throw error;
    throw new ShardbusError("decode_failed", describe(error), { cause: error });
  }
}

export function pack(value: unknown, use: Use = "sent"): Uint8Array {
  return write(value, rulesFor("value", use));
}

export function unpack(packed: Uint8Array | null | undefined): unknown {
  return read(packed);
}
