// Application errors, and the error envelope that carries them (lib/wire/CALLS.md).

import * as check from "./checks.js";
import { ERRORS } from "./error-table.js";
import { describe, ShardbusError } from "./errors.js";
import { rulesFor } from "./rules.js";
import type { ValueOf } from "./shape.js";
import { read, write } from "./values.js";

const NAME_BYTES = 128;
const CAUSE_BYTES = 64;
const DETAILS_BYTES = 65_536;
const [CARRIER] = ERRORS.invalid_argument;
const DETAILS = rulesFor("details", "sent");

/** Details that have arrived. They are passed on as they are, whatever JavaScript makes of them. */
class Received {
  constructor(readonly packed: Uint8Array) {}
}

/**
 * An application's own error. A handler throws or returns it, and the caller catches an equal one.
 * It rolls a durable entity back, and is neither retried nor logged.
 */
export class Rejected extends ShardbusError {
  override name = "Rejected";
  /** The details as MessagePack. */
  readonly packedDetails: Uint8Array;

  /** `reason` has 1 to 128 bytes, and `details` is any value of at most 64 KiB. */
  constructor(readonly reason: string, details?: unknown) {
    super("rejected", reason);
    this.packedDetails = details instanceof Received ? details.packed : checked(reason, details);
  }

  /** A copy of the details as plain data; null if there are none. */
  get details(): unknown {
    return read(this.packedDetails, DETAILS);
  }

  /** Rebuilds the details by a shape. Throws `decode_failed` if they do not fit it. */
  detailsAs<Declared>(shape: Declared): ValueOf<Declared> {
    return read(this.packedDetails, rulesFor("details", "sent", shape)) as ValueOf<Declared>;
  }
}

function checked(reason: string, details: unknown): Uint8Array {
  if (/\p{Cc}/u.test(check.text("a rejection's name", reason, 1, NAME_BYTES))) {
    throw check.invalid("a rejection's name", reason, "leave out its control characters");
  }
  const packed = write(details, DETAILS);
  if (packed.length <= DETAILS_BYTES) return packed;
  throw new ShardbusError("too_large",
    `the details of ${reason} have ${packed.length} bytes, limit ${DETAILS_BYTES}; send less`);
}

export function errorFromBody([code, given, details, cause]: unknown[]): ShardbusError {
  const text = (given as string | undefined) ?? "";
  const error = code === CARRIER && details instanceof Uint8Array
    ? new Rejected(text, new Received(new Uint8Array(details)))
    : new ShardbusError(code as number, text);
  if (cause && typeof cause === "string" && Buffer.byteLength(cause) <= CAUSE_BYTES) {
    Object.assign(error, { causeCode: cause });
  }
  const advises = error.code === "overloaded" && typeof details === "number"
    && Number.isInteger(details) && details >= 0 && details <= check.DAY_MS;
  return advises ? Object.assign(error, { retryAfterMs: details }) : error;
}

export function bodyOfError(error: ShardbusError): unknown[] {
  return error instanceof Rejected ? [CARRIER, error.reason, error.packedDetails]
    : [error.number, describe(error.text)];
}
