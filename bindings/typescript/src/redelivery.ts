import * as check from "./checks.js";

/**
 * Delivers a reminder or outbox message again, with the same `messageId`, if its handler fails.
 * `Rejected` is final. After the last attempt the message becomes a dead letter.
 */
export interface Redelivery {
  /** Including the first. Default: 5. */
  maxAttempts?: number;
  /** The first pause; it doubles after each failure. Default: 100. */
  backoffMs?: number;
  /** The longest pause. Default: 60000. */
  maxBackoffMs?: number;
}

/** Returns the form of lib/wire/WORKERS.md, in which the method "" stands for all others. */
export function encodePolicy(method: string, policy: unknown): unknown[] {
  const what = method ? `methodRedelivery.${method}` : "redelivery";
  const { maxAttempts = 5, backoffMs = 100, maxBackoffMs = 60_000, ...others } =
    check.record(what, policy);
  for (const key of Object.keys(others)) {
    throw check.invalid(`a key of ${what}`, key, "use maxAttempts, backoffMs or maxBackoffMs");
  }
  const backoff = check.duration(`${what}.backoffMs`, backoffMs, 0, check.YEAR_MS);
  return [method, check.integer(`${what}.maxAttempts`, maxAttempts, 1, 1e6), backoff,
    check.duration(`${what}.maxBackoffMs`, maxBackoffMs, backoff, check.YEAR_MS)];
}
