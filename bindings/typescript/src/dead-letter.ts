import { type ErrorCode, ShardbusError } from "./errors.js";
import { rulesFor } from "./rules.js";
import { shape, type ValueOf } from "./shape.js";
import { read } from "./values.js";

/** The method under which `onDeadLetter` gets its messages. */
export const DEAD_LETTER_METHOD = "on_dead_letter";
export const NOTICE = {
  type: "", id: shape.any, method: "", payload: shape.optional(new Uint8Array()), error: "",
  text: "",
};

/** A stored message that was given up. `type`, `id` and `method` say where it was going. */
export class DeadLetter {
  readonly type: string;
  readonly id: string;
  readonly idBytes: Uint8Array;
  readonly method: string;
  readonly error: ErrorCode;
  /** Describes the last failure. For `rejected`, it is the rejection's name. */
  readonly text: string;
  /** The payload as MessagePack. One of more than 512 KiB is left out. */
  readonly packedPayload?: Uint8Array;

  constructor(notice: ValueOf<typeof NOTICE>) {
    const id = Buffer.from(notice.id as string | Uint8Array);
    this.type = notice.type;
    this.id = id.toString();
    this.idBytes = new Uint8Array(id);
    this.method = notice.method;
    this.error = notice.error as ErrorCode;
    this.text = notice.text;
    this.packedPayload = notice.payload;
  }

  /** A copy of the payload as plain data; undefined if it was left out. */
  get payload(): unknown {
    return this.packedPayload && read(this.packedPayload);
  }

  /** Rebuilds the payload by a shape. Throws `decode_failed`, or `too_large` if it was left out. */
  payloadAs<Declared>(declared: Declared): ValueOf<Declared> {
    if (!this.packedPayload) {
      throw new ShardbusError("too_large", `the payload for ${this.method} has more than 512 KiB; `
        + "read it with shardbusctl dead-letters");
    }
    return read(this.packedPayload, rulesFor("payload", "sent", declared)) as ValueOf<Declared>;
  }
}
