import { ERRORS } from "./error-table.js";

export type ErrorCode = keyof typeof ERRORS;

const TEXT_BYTES = 1024;
const CODES = new Map<number, ErrorCode>(
  Object.entries(ERRORS).map(([code, [number]]) => [number, code as ErrorCode]));

/** Every failure of a call, except an abort, which rejects with the signal's reason. */
export class ShardbusError extends Error {
  override name = "ShardbusError";
  /** `"unknown"` if the node is newer than this package; see `number` then. */
  readonly code: ErrorCode | "unknown";
  readonly number: number;
  readonly retry: "no" | "same_call" | "after_refresh";
  /** Whether the call may have taken effect. If so, repeat it only with its operation id. */
  readonly mayHaveHappened: boolean;
  /** With `overloaded`: how long the node advises to wait before the next attempt, if it does. */
  declare readonly retryAfterMs?: number;
  /** The node's name for what led to the error, such as `no_worker`; null if it gave none. */
  readonly causeCode: string | null = null;

  constructor(code: ErrorCode | number, readonly text: string, options?: ErrorOptions) {
    const known = typeof code === "number" ? CODES.get(code) : code;
    super(text ? `${known ?? code}: ${text}` : `${known ?? code}`, options);
    this.code = known ?? "unknown";
    [this.number, this.retry, this.mayHaveHappened] =
      known ? ERRORS[known] : [Number(code), "no", true];
  }
}

/** A handler throws this to choose its caller's error. Anything else becomes `handler_failed`. */
export class Refusal extends ShardbusError {
  override name = "Refusal";
}

/** No node has confirmed `count` tells. They may or may not arrive. */
export class UndeliveredError extends ShardbusError {
  override name = "UndeliveredError";

  constructor(readonly count: number, why: string) {
    super("unknown_outcome", `${count} tells are not confirmed: ${why}`);
  }
}

/** The application has closed the client or worker. */
export class ClosedError extends ShardbusError {
  constructor() {
    super("stopped", "the client or worker is closed");
  }
}

/** Describes anything that was thrown, as valid UTF-8 that fits an error envelope. */
export function describe(thrown: unknown): string {
  let text: string;
  try {
    text = String(thrown instanceof Refusal ? thrown.text : thrown);
  } catch {
    text = "a value that cannot be printed";
  }
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(TEXT_BYTES));
  return text.slice(0, read).toWellFormed();
}
