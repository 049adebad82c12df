// Reads a value without losing anything that a declaration may need. The library's decoder turns
// every map into an object, and cuts timestamps.

import { isUtf8 } from "node:buffer";
import { decodeTimestampToTimeSpec, ExtensionCodec } from "@msgpack/msgpack";
import type { Fields } from "./kinds.js";
import { INT32_MIN, WIDE_SIZE } from "./output.js";
import { isSigned, isWideName } from "./signature.js";
import { FrameReader } from "./wire.js";

/** A map whose keys an object would convert, merge or reorder. */
export class Entries {
  constructor(readonly pairs: [unknown, unknown][], readonly bare: boolean) {}
}

/** A stored value that JavaScript cannot hold. It is refused once its path is known. */
export class Inexact {
  constructor(readonly nearest: unknown, readonly why: string) {}
}

function isPlainName(key: unknown): key is string {
  return typeof key === "string" && key !== "__proto__"
    && !(key.charCodeAt(0) >= 0x30 && key.charCodeAt(0) <= 0x39);
}

export class Reader extends FrameReader {
  /** The value holds no `Entries` or `Inexact`. */
  plain = true;
  #tag?: number; // of the item that was started last
  readonly #marked: boolean; // the wide forms mean what writer.ts says

  constructor(data: Uint8Array, private readonly stored: boolean) {
    super(Buffer.isBuffer(data) ? data : Buffer.from(data.buffer, data.byteOffset, data.length));
    this.#marked = stored && isSigned(this.frame);
  }

  override read(): unknown {
    const tag = this.#tag = this.frame[this.position];
    if (tag === 0xc1) throw new RangeError("0xc1 is not MessagePack");
    if (tag === 0xcf || tag === 0xd3) return this.#integer(tag === 0xd3);
    if (tag !== 0xc4 && tag !== 0xc5 && tag !== 0xc6) return super.read();
    const copy = new Uint8Array(super.read() as Buffer); // so that it aliases no frame or state
    return this.#marked && tag === 0xc6 && copy.length < WIDE_SIZE
      ? Buffer.from(copy.buffer) : copy;
  }

  protected override text(size: number): unknown {
    const text = super.text(size) as string;
    const damaged = this.stored && text.includes("\ufffd")
      && !isUtf8(this.frame.subarray(this.position - size, this.position));
    return damaged ? this.#inexact(text, "it is not UTF-8, so store it as bytes") : text;
  }

  protected override extension(size: number): unknown {
    const bytes = this.bytes(size);
    const [type, data] = [bytes.readInt8(), new Uint8Array(bytes.subarray(1))];
    if (type !== -1) return ExtensionCodec.defaultCodec.decode(data, type, undefined);
    const { sec, nsec } = decodeTimestampToTimeSpec(data);
    const date = new Date(sec * 1000 + Math.floor(nsec / 1e6));
    return this.stored && (nsec % 1e6 || Number.isNaN(date.getTime()))
      ? this.#inexact(date, "a Date cannot hold the stored time exactly, so have the program that "
        + "wrote it store whole milliseconds") : date;
  }

  protected override map(length: number): unknown {
    const bare = this.#marked && this.#tag === 0xdf && length < WIDE_SIZE;
    const fields = (bare ? Object.create(null) : {}) as Fields;
    let pairs: [unknown, unknown][] | undefined;
    for (let index = 0; index < length; index++) {
      const wide = this.#marked && isWideName(this.frame, this.position);
      const key = this.read();
      let value = this.read();
      if (wide && value instanceof Uint8Array) value = Buffer.from(value.buffer);
      else if (wide && Number.isInteger(value)) value = BigInt(value as number);
      if (!pairs && isPlainName(key) && !(this.stored && Object.hasOwn(fields, key))) {
        fields[key] = value;
      } else {
        (pairs ??= Object.entries(fields)).push([key, value]);
      }
    }
    this.plain &&= !pairs;
    return pairs ? new Entries(pairs, bare) : fields;
  }

  #integer(signed: boolean): number | bigint {
    const bytes = this.bytes(9);
    const value = signed ? bytes.readBigInt64BE(1) : bytes.readBigUInt64BE(1);
    const wide = this.#marked && signed && value >= INT32_MIN;
    return wide || !Number.isSafeInteger(Number(value)) ? value : Number(value);
  }

  #inexact(nearest: unknown, why: string): Inexact {
    this.plain = false;
    return new Inexact(nearest, why);
  }
}
