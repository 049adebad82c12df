// Payloads, replies, states and events (lib/docs/values.md).

import { Builder } from "./builder.js";
import { describe, ShardbusError } from "./errors.js";
import { Reader } from "./reader.js";
import { type Form, formOf, UNDECLARED } from "./shape.js";
import { Writer } from "./writer.js";

/** A value that is moved or stored must come back as it is. */
type Use = "sent" | "moved" | "stored";

export interface Rules {
  /** What errors call the value. */
  root: string;
  use: Use;
  form: Form;
  /** A value must fit the form. Otherwise the form only says what to rebuild where it fits. */
  strict: boolean;
  sortsSets?: boolean;
}

export function rulesFor(root: string, use: Use, shape?: unknown, strict = false): Rules {
  return shape === undefined ? { root, use, form: UNDECLARED, strict }
    : { root, use, form: formOf(shape), strict: true };
}

const PLAIN = rulesFor("value", "sent");

export function write(value: unknown, rules = PLAIN): Uint8Array {
  const writer = new Writer(rules);
  const packed = writer.pack(value);
  if (writer.loss) throw writer.loss;
  return packed;
}

export function read(packed: Uint8Array | null | undefined, rules = PLAIN,
                     initial?: unknown): unknown {
  try {
    if (!packed?.length) return new Builder(rules, true).build(null, rules.form);
    const reader = new Reader(packed, rules.use !== "sent");
    const value = reader.read();
    if (reader.position < packed.length) throw new RangeError("more bytes follow the value");
    return new Builder(rules, reader.plain).build(value, rules.form, initial);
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
