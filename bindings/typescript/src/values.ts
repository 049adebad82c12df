// Payloads, states and events. The library alone would round integers past 2^53 or, with its bigint
// option, write numbers past 2^32 as floats. It would also write a Map or Set as an empty map.

import { Decoder, Encoder, ExtData } from "@msgpack/msgpack";
import { invalid } from "./checks.js";
import { describe, ShardbusError } from "./errors.js";

const MAX_DEPTH = 90;
const LARGE_BYTES = 4 << 20;

const newEncoder = () => new Encoder({ useBigInt64: true, ignoreUndefined: true });

interface StringReader {
  bytes: Uint8Array;
  pos: number;
  decodeUtf8String: (this: StringReader, size: number, headerSize: number) => string;
}

/** The library drops U+FEFF from the start of a long string, and has no option to keep it. */
function newDecoder(): Decoder {
  const made = new Decoder({ useBigInt64: true });
  const reader = made as unknown as StringReader;
  const read = reader.decodeUtf8String;
  reader.decodeUtf8String = function (size, headerSize) {
    const start = this.pos + headerSize;
    const text = read.call(this, size, headerSize);
    const marked = size >= 3 && this.bytes[start] === 0xef && this.bytes[start + 1] === 0xbb;
    return marked ? Buffer.from(this.bytes.subarray(start, start + size)).toString() : text;
  };
  return made;
}

let encoder = newEncoder();
const decoder = newDecoder();

/** A value that is moved or stored must come back as it is, so it holds no class instance. */
type Use = "sent" | "moved" | "stored";

const fits32 = (value: number | bigint) => value >= -0x8000_0000 && value <= 0xffff_ffff;

function prepare(value: unknown, use: Use, depth: number): unknown {
  switch (typeof value) {
    case "number":
      if (use === "stored" && Number.isNaN(value)) {
        throw invalid("a stored number", value, "was a field renamed or added without an upgrade?");
      }
      return fits32(value) || !Number.isSafeInteger(value) ? value : BigInt(value);
    case "bigint":
      if (value < -(2n ** 63n) || value >= 2n ** 64n) {
        throw invalid("an integer", value, "stay within 64 bits, or send it as a string");
      }
      return fits32(value) ? Number(value) : value;
    case "string":
      if (!value.isWellFormed()) throw invalid("a string", value, "remove its lone surrogate");
      return value;
    case "object":
      return value === null ? null : prepareObject(value, use, depth + 1);
    case "boolean":
    case "undefined":
      return value;
    default:
      throw invalid("a value", value, "use data, not functions or symbols");
  }
}

function prepareObject(value: object, use: Use, depth: number): unknown {
  if (depth > MAX_DEPTH) throw invalid("a value", value, "it is cyclic or nested too deeply");
  if (Array.isArray(value)) return value.map((item) => prepare(item, use, depth));
  if (value instanceof Uint8Array || value instanceof ExtData) return value;
  if (value instanceof Date && !Number.isNaN(value.getTime())) return value;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null
      && (use !== "sent" || Object.prototype.toString.call(value) !== "[object Object]")) {
    throw invalid("a value", value, "convert it to plain objects, arrays or a Uint8Array");
  }
  const copy: Record<string, unknown> = {};
  for (const [key, item] of Object.entries(value)) {
    if (key === "__proto__" || !key.isWellFormed()) {
      throw invalid("a key", key, "it could not be decoded, so use another");
    }
    copy[key] = prepare(item, use, depth);
  }
  return copy;
}

/** Changes the value in place. Binary data is copied, so that it aliases no frame or state. */
function finish(value: unknown): unknown {
  if (typeof value === "bigint") return Number.isSafeInteger(Number(value)) ? Number(value) : value;
  if (typeof value !== "object" || value === null) return value;
  if (value instanceof Uint8Array) return new Uint8Array(value);
  if (Array.isArray(value)) return value.map(finish);
  const fields = value as Record<string, unknown>;
  for (const key of Object.keys(fields)) fields[key] = finish(fields[key]);
  return fields;
}

export function pack(value: unknown, use: Use = "sent"): Uint8Array {
  const packed = encoder.encode(prepare(value, use, 0));
  if (packed.length > LARGE_BYTES) encoder = newEncoder(); // its buffer never shrinks
  return packed;
}

export function unpack(packed: Uint8Array | null | undefined): unknown {
  if (!packed?.length) return null;
  try {
    // A decoder keeps its last input alive.
    return finish((packed.length > LARGE_BYTES ? newDecoder() : decoder).decode(packed));
  } catch (error) {
    throw new ShardbusError("decode_failed", describe(error), { cause: error });
  }
}
