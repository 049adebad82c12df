// Writes MessagePack item by item. The library writes only whole values, and cannot write a map
// with keys other than strings, -0, or a whole number as a float.

import { Encoder } from "@msgpack/msgpack";

const extensions = new Encoder();
/** V8 keeps such an array in its heap, and a loop copies it faster than a call would. */
const SMALL_BYTES = 64;
const SPARE_BYTES = 1 << 20;
let spare: Output | undefined;

/** From this size on, every writer uses a 32-bit header. */
export const WIDE_SIZE = 0x1_0000;
/** Below this integer, every writer uses int 64. */
export const INT32_MIN = -0x8000_0000;

/** Buffer.compare would first move a small array out of V8's heap. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  if (a.length > SMALL_BYTES) return Buffer.compare(a, b) === 0;
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false;
  return true;
}

export class Output {
  position = 0;
  /** A wide form was asked for. */
  marked = false;
  #buffer = Buffer.allocUnsafe(64);

  /** Reuses the buffer of the last output that was finished. */
  static borrow(): Output {
    const output = spare ?? new Output();
    spare = undefined;
    return output;
  }

  /** Returns a copy of what was written. The output must not be used again. */
  static finish(output: Output): Uint8Array {
    const buffer = output.#buffer;
    const data = new Uint8Array(output.position);
    if (data.length > SMALL_BYTES) data.set(output.since(0));
    else for (let index = 0; index < data.length; index++) data[index] = buffer[index]!;
    output.position = 0;
    output.marked = false;
    if (buffer.length <= SPARE_BYTES) spare = output;
    return data;
  }

  /** Removes the first bytes, and returns a copy of them. */
  take(size: number): Buffer {
    const taken = Buffer.allocUnsafe(size);
    this.#buffer.copy(taken, 0, 0, size);
    this.#buffer.copyWithin(0, size, this.position);
    this.position -= size;
    return taken;
  }

  /** Writes the package's own data, without the checks that an application's values get. */
  plain(value: unknown): void {
    if (typeof value === "number") {
      if (Number.isSafeInteger(value)) this.integer(value);
      else this.float(value);
    } else if (value === null || value === undefined) {
      this.nil();
    } else if (typeof value === "string") {
      this.text(value, false);
    } else if (typeof value === "boolean") {
      this.boolean(value);
    } else if (Array.isArray(value)) {
      this.array(value.length);
      for (let index = 0; index < value.length; index++) this.plain(value[index]);
    } else if (value instanceof Uint8Array) {
      this.binary(value, false);
    } else {
      const fields = Object.entries(value).filter((field) => field[1] !== undefined);
      this.map(fields.length);
      for (const field of fields) for (const part of field) this.plain(part);
    }
  }

  /** The result is valid until the next write. */
  since(start: number): Buffer {
    return this.#buffer.subarray(start, this.position);
  }

  nil(): void {
    this.#head(0xc0);
  }

  boolean(value: boolean): void {
    this.#head(value ? 0xc3 : 0xc2);
  }

  float(value: number): void {
    this.#head(0xcb);
    this.position = this.#buffer.writeDoubleBE(value, this.position);
  }

  integer(value: number | bigint, wide = false): void {
    this.marked ||= wide;
    if (!wide && typeof value === "number" && value > 0xffff_ffff) { // such as a correlation
      this.#head(0xcf, value / 2 ** 32, 4);
      this.position = this.#buffer.writeUInt32BE(value >>> 0, this.position);
      return;
    }
    if (wide || value < INT32_MIN || value > 0xffff_ffff) {
      this.#head(wide || value < 0 ? 0xd3 : 0xcf);
      this.position = this.#buffer.writeBigUInt64BE(BigInt.asUintN(64, BigInt(value)),
        this.position);
      return;
    }
    const small = Number(value);
    if (small >= 0x80) this.#sized(0xcc, small);
    else if (small >= -0x20) this.#head(small);
    else if (small >= -0x80) this.#head(0xd0, small, 1);
    else if (small >= -0x8000) this.#head(0xd1, small, 2);
    else this.#head(0xd2, small, 4);
  }

  text(value: string, wide: boolean): void {
    this.marked ||= wide;
    if (!wide && value.length < 32 && this.#shortAscii(value)) return;
    const size = Buffer.byteLength(value);
    if (wide) this.#head(0xda, size, 2);
    else if (size < 32) this.#head(0xa0 + size);
    else this.#sized(0xd9, size);
    this.#reserve(size);
    this.position += this.#buffer.write(value, this.position);
  }

  binary(value: Uint8Array, wide: boolean): void {
    this.marked ||= wide;
    if (wide) this.#head(0xc6, value.length, 4);
    else this.#sized(0xc4, value.length);
    this.raw(value);
  }

  extension(value: unknown): void {
    this.raw((value instanceof Date ? extensions : new Encoder()).encodeSharedRef(value));
  }

  array(size: number): void {
    if (size >= WIDE_SIZE) this.#head(0xdd, size, 4);
    else if (size >= 16) this.#head(0xdc, size, 2);
    else this.#head(0x90 + size);
  }

  map(size: number, wide = false): void {
    this.marked ||= wide;
    if (wide || size >= WIDE_SIZE) this.#head(0xdf, size, 4);
    else if (size >= 16) this.#head(0xde, size, 2);
    else this.#head(0x80 + size);
  }

  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    const { position } = this;
    const buffer = this.#buffer;
    if (bytes.length > SMALL_BYTES) buffer.set(bytes, position);
    else for (let at = 0; at < bytes.length; at++) buffer[position + at] = bytes[at]!;
    this.position += bytes.length;
  }

  /** Most strings are field names, for which a call into Node.js costs more than the copy. */
  #shortAscii(value: string): boolean {
    this.#reserve(32);
    const buffer = this.#buffer;
    let end = this.position;
    buffer[end++] = 0xa0 + value.length;
    for (let index = 0; index < value.length; index++) {
      if ((buffer[end++] = value.charCodeAt(index)) >= 0x80) return false;
    }
    this.position = end;
    return true;
  }

  #sized(firstTag: number, size: number): void {
    const step = size < 0x100 ? 0 : size < WIDE_SIZE ? 1 : 2;
    this.#head(firstTag + step, size, 1 << step);
  }

  /** Reserves enough for a 64-bit number to follow the tag. */
  #head(tag: number, value = 0, width = 0): void {
    this.#reserve(9);
    this.#buffer[this.position++] = tag;
    while (width--) this.#buffer[this.position++] = value >> 8 * width;
  }

  #reserve(size: number): void {
    if (this.position + size <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(2 * this.#buffer.length + size);
    larger.set(this.since(0));
    this.#buffer = larger;
  }
}
