import { randomBytes } from "node:crypto";
import type { Message } from "./calls.js";
import * as check from "./checks.js";
import { ClosedError, ShardbusError } from "./errors.js";
import { IdSlot } from "./id-slots.js";
import { Rejected } from "./rejected.js";
import { pack, unpack } from "./values.js";
import { within } from "./waiting.js";
import { ENQUEUE_TYPE } from "./wire.js";

export interface RetryPolicy {
  /** Including the first. Default: as many as fit the ask's timeout. */
  maxAttempts?: number;
  /** Default: all the time that is left. The handler's own asks inherit it. */
  attemptTimeoutMs?: number;
  /** The first pause between attempts; it doubles, with jitter. Default: 10. */
  backoffMs?: number;
  /** Default: 1000. */
  maxBackoffMs?: number;
}

export type Attempt = (message: Message, timeoutMs: number) => Promise<Uint8Array | undefined>;

export function completePolicy(policy: RetryPolicy): Required<RetryPolicy> {
  const most = Number.MAX_SAFE_INTEGER;
  return {
    maxAttempts: check.integer("maxAttempts", policy.maxAttempts ?? most, 1, most),
    attemptTimeoutMs: check.duration("attemptTimeoutMs", policy.attemptTimeoutMs ?? check.DAY_MS),
    backoffMs: check.duration("backoffMs", policy.backoffMs ?? 10),
    maxBackoffMs: check.duration("maxBackoffMs", policy.maxBackoffMs ?? 1000),
  };
}

/**
 * Returns the pause that the node advises, with a random part so that refused callers do not return
 * together. That part takes at most half of the time that would remain.
 */
export function advisedPause({ retryAfterMs }: ShardbusError, leftMs: number): number {
  if (!retryAfterMs) return 0;
  const spread = Math.max(0, Math.min(retryAfterMs, leftMs - retryAfterMs)) / 2;
  return retryAfterMs + 1 + Math.random() * spread; // a timer may be a millisecond early
}

/** A repeat is safe only if every node that may have seen the first attempt deduplicates. */
async function requireDeduplication(attempt: Attempt, type: string, sinceMs: number,
                                    timeoutMs: number): Promise<void> {
  const question = { type: "$node", id: new Uint8Array(), method: "deduplicates", headers: null,
    payload: pack({ since_ms: Math.ceil(sinceMs), type }), repeats: true };
  if (unpack(await attempt(question, timeoutMs)) !== true) {
    throw new ShardbusError("config_mismatch", "a node cannot deduplicate; upgrade all nodes");
  }
}

/** Repeats an ask under one operation id, so that it takes effect at most once. */
export async function retrying(attempt: Attempt, first: Message, given: RetryPolicy,
                               timeoutMs: number, signal?: AbortSignal): ReturnType<Attempt> {
  const policy = completePolicy(given);
  // The id of a stored tell outlives the call. `$keep` and `$repeat` always fit: other headers
  // take less than half of the room.
  const slot = first.headers?.op || first.type === ENQUEUE_TYPE ? undefined : new IdSlot();
  // Nobody can repeat a generated id after the timeout, so the node may forget it then.
  const headers = first.headers?.op ? first.headers
    : { ...first.headers, op: slot?.id ?? randomBytes(16),
      $keep: Math.max(1, Math.ceil(timeoutMs)) };
  const began = performance.now();
  const elapsed = () => performance.now() - began;
  const left = () => Math.max(1, Math.min(policy.attemptTimeoutMs, timeoutMs - (elapsed() | 0)));
  let uncertain: ShardbusError | undefined;
  let refusal: ShardbusError | undefined;
  for (let number = 1; ; number++) {
    try {
      if (uncertain) await requireDeduplication(attempt, first.type, elapsed(), left());
      const reply = await attempt({ ...first, repeats: uncertain !== undefined,
        headers: uncertain ? { ...headers, $repeat: true } : headers }, left());
      if (!uncertain) slot?.release(); // an uncertain attempt may still arrive
      return reply;
    } catch (error) {
      signal?.throwIfAborted();
      if (error instanceof Rejected && !uncertain) slot?.release();
      // A rejection settles earlier attempts too: had one succeeded, this would be its reply.
      if (!(error instanceof ShardbusError) || error instanceof Rejected) throw error;
      if (error.mayHaveHappened) uncertain = error;
      else if (error.code === "overloaded") refusal = error;
      const backoff = Math.min(policy.backoffMs * 2 ** (number - 1), policy.maxBackoffMs)
        * (0.5 + Math.random() / 2);
      const pause = Math.max(backoff, advisedPause(error, timeoutMs - elapsed()));
      // `stopped` from a node is transient, since another may be up.
      const transient = error.retry !== "no" || error.code === "stopped"
        && !(error instanceof ClosedError);
      if (!transient || number >= policy.maxAttempts || elapsed() + pause >= timeoutMs) {
        // Waiting after the refusal used up the time, and it says when to try again.
        const last = error.code === "expired" ? refusal ?? error : error;
        if (!uncertain || last.mayHaveHappened) throw last;
        const unknown = new ShardbusError("unknown_outcome", `an attempt may have taken effect `
          + `(${uncertain.message}), and retrying ended with ${last.message}`, { cause: last });
        throw Object.assign(unknown, { causeCode: last.causeCode });
      }
      await within(new Promise(() => undefined), pause, signal, () => undefined);
    }
  }
}
