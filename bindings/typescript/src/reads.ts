import type { Calls, Message } from "./calls.js";
import type { Dialer } from "./dialer.js";
import { ClosedError, ShardbusError } from "./errors.js";
import { advisedPause } from "./retry.js";
import { within } from "./waiting.js";

const PAUSE_MS = 100;
const POLL_MS = 30_000;

function isTransient(error: unknown): error is ShardbusError {
  if (!(error instanceof ShardbusError) || error instanceof ClosedError) return false;
  // If a node has stopped, another may be up.
  return error.code === "stopped" || error.retry !== "no" && error.code !== "no_such_type";
}

/** Sends the asks of watches and queries. They change nothing, so a repeat needs no operation. */
export class Reads {
  constructor(private readonly calls: Calls, private readonly dialer: Dialer) {}

  /** Repeats the ask after transient errors until the timeout, which may be infinite. */
  async ask(message: Message, timeoutMs: number,
            signal?: AbortSignal): Promise<Uint8Array | undefined> {
    const deadline = performance.now() + timeoutMs;
    for (;;) {
      const left = Math.max(1, Math.floor(deadline - performance.now()));
      const { drains } = this.calls;
      try {
        return await this.calls.submit(message, true, left === Infinity ? POLL_MS : left, signal);
      } catch (error) {
        if (!isTransient(error)) throw error;
        const { refusal } = this.dialer;
        if (refusal) throw refusal;
        const hasMoved = this.calls.drains !== drains && !error.retryAfterMs;
        if (hasMoved && performance.now() < deadline) continue;
        const pause = Math.max(PAUSE_MS, advisedPause(error, deadline - performance.now()));
        if (performance.now() + pause + PAUSE_MS >= deadline) throw error;
        await within(new Promise(() => undefined), pause, signal, () => undefined);
      }
    }
  }
}
