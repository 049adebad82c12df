// Envelopes (lib/wire/PROTOCOL.md).

import { Output } from "./output.js";

export const Kind = {
  tell: 1, ask: 2, reply: 3, error: 4, hello: 10, welcome: 11, reject: 12, noSession: 13,
  goodbye: 14, ping: 15, pong: 16, credit: 17, pressure: 21, withdraw: 22, drain: 23, fin: 24,
  finAck: 25, done: 26, offer: 73, invoke: 74, activate: 75, deactivate: 76, cancel: 77,
  completed: 78, effect: 79, part: 80, partAck: 81, abort: 82, clock: 83, drop: 84,
} as const;

export const GREETED = 1;
export const PAYLOAD_BYTES = 1_044_480;
export const WATCH_TYPE = "$watch";
/** The watched methods that give pages of events. */
export const [FOLLOW, HISTORY] = ["$follow", "$history"];
export const ENQUEUE_TYPE = "$enqueue";

export type Envelope = [kind: number, flags: number, correlation: unknown, ...body: unknown[]];
export type Headers = Record<string, unknown>;
export type Credit = [envelopes: number, bytes: number];

export interface Welcome {
  session: number;
  credit: Credit;
  limits?: { frame_bytes?: number; batch?: number; id_bytes?: number; payload_bytes?: number };
  ping_ms?: number;
  worker_lease_ms?: number;
  features?: string[];
}

export function encode(value: unknown): Uint8Array {
  const output = Output.borrow();
  output.plain(value);
  return Output.finish(output);
}

// The names of types, methods and fields recur. A known one needs no decoding and no new hash.
const NAME_BYTES = 24;
const NAMES = new Array<string>(1024).fill("");

function nameAt(data: Buffer, start: number, size: number): string {
  let hash = 0;
  for (let at = 0; at < size; at++) hash = (hash * 31 + data[start + at]!) & NAMES.length - 1;
  const known = NAMES[hash]!;
  let same = known.length === size;
  for (let at = 0; same && at < size; at++) {
    same = known.charCodeAt(at) === data[start + at] && data[start + at]! < 0x80;
  }
  return same ? known : NAMES[hash] = data.toString("utf8", start, start + size);
}

/**
 * Reads the envelopes of one frame. The library's decoder cannot: credit needs each envelope's
 * size, and headers that it refuses would let one caller break the session of a worker.
 */
export class FrameReader {
  position = 0;

  constructor(protected readonly frame: Buffer) {}

  /** Binary values alias the frame, and extensions read as null. Throws if it is truncated. */
  read(): unknown {
    const tag = this.frame[this.#advance(1)]!;
    if (tag < 0x80) return tag;
    if (tag < 0x90) return this.map(tag - 0x80);
    if (tag < 0xa0) return this.#array(tag - 0x90);
    if (tag < 0xc0) return this.text(tag - 0xa0);
    if (tag >= 0xe0) return tag - 0x100;
    if (tag <= 0xc3) return tag === 0xc0 ? null : tag === 0xc3;
    if (tag <= 0xc6) return this.bytes(this.#unsigned(1 << (tag - 0xc4)));
    if (tag <= 0xc9) return this.extension(this.#unsigned(1 << (tag - 0xc7)) + 1);
    if (tag === 0xca) return this.bytes(4).readFloatBE();
    if (tag === 0xcb) return this.bytes(8).readDoubleBE();
    if (tag <= 0xce) return this.#unsigned(1 << (tag - 0xcc));
    if (tag === 0xcf) return this.#unsigned(4) * 2 ** 32 + this.#unsigned(4);
    if (tag <= 0xd2) return this.bytes(1 << (tag - 0xd0)).readIntBE(0, 1 << (tag - 0xd0));
    if (tag === 0xd3) return Number(this.bytes(8).readBigInt64BE());
    if (tag <= 0xd8) return this.extension((1 << (tag - 0xd4)) + 1);
    if (tag <= 0xdb) return this.text(this.#unsigned(1 << (tag - 0xd9)));
    if (tag <= 0xdd) return this.#array(this.#unsigned(2 << (tag - 0xdc)));
    return this.map(this.#unsigned(2 << (tag - 0xde)));
  }

  /** Returns the position before. */
  #advance(size: number): number {
    this.position += size;
    if (this.position > this.frame.length) throw new RangeError("the data is truncated");
    return this.position - size;
  }

  #unsigned(size: number): number {
    let value = 0;
    for (let at = this.#advance(size); size--; at++) value = value * 256 + this.frame[at]!;
    return value;
  }

  protected bytes(size: number): Buffer {
    return this.frame.subarray(this.#advance(size), this.position);
  }

  protected text(size: number): unknown {
    const start = this.#advance(size);
    return size <= NAME_BYTES ? nameAt(this.frame, start, size)
      : this.frame.toString("utf8", start, this.position);
  }

  protected extension(size: number): unknown {
    this.#advance(size);
    return null;
  }

  #array(length: number): unknown[] {
    const items = new Array<unknown>(Math.min(length, 16)); // the length may be a lie
    for (let index = 0; index < length; index++) items[index] = this.read();
    return items;
  }

  protected map(length: number): unknown {
    const fields = Object.create(null) as Headers;
    for (let index = 0; index < length; index++) {
      const key = this.read();
      const value = this.read();
      if (typeof key === "string") fields[key] = value;
    }
    return fields;
  }
}
