// Live reads (lib/wire/WATCHES.md).

import type { Message } from "./calls.js";
import type { Reads } from "./reads.js";
import type { Rules } from "./rules.js";
import { pack, read, unpack } from "./values.js";
import { onAbort } from "./waiting.js";
import { FOLLOW, HISTORY, WATCH_TYPE } from "./wire.js";

export interface WatchOptions {
  /** Ends the watch, which then rejects with the signal's reason. */
  signal?: AbortSignal;
  /** Rebuilds each value by this shape. Default: the one in the definition's `replyShapes`. */
  replyShape?: unknown;
}

type Answer = [cursor: Uint8Array, value: Uint8Array | null];

/**
 * The result of a read-only method, now and whenever it changes. It skips the values that nobody
 * asked for in time, and continues through moves and lost connections. An error ends it.
 */
export class Watch<Value> implements AsyncIterableIterator<Value>, Disposable {
  readonly #ended = new AbortController();
  readonly #values: AsyncGenerator<Value, undefined>;

  /** Use `EntityRef.watch`. */
  constructor(reads: Reads, watched: Message, rules?: Rules, signal?: AbortSignal) {
    this.#values = this.#follow(reads, watched, rules, signal);
  }

  next(): Promise<IteratorResult<Value, undefined>> {
    return this.#values.next();
  }

  /** Ends the watch without an error, also while a `next` is waiting. */
  close(): void {
    this.#ended.abort();
  }

  return(): Promise<IteratorResult<Value, undefined>> {
    this.close();
    return this.#values.return(undefined);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  async *#follow(reads: Reads, watched: Message, rules?: Rules,
                 signal?: AbortSignal): AsyncGenerator<Value, undefined> {
    let answer: Answer | undefined;
    while ((answer = await this.#poll(reads, watched, answer?.[0] ?? null, signal))) {
      if (answer[1]) yield read(answer[1], rules) as Value;
    }
  }

  /** Returns undefined once the watch is closed. */
  async #poll(reads: Reads, { type, id, method, payload }: Message, cursor: Uint8Array | null,
              signal?: AbortSignal): Promise<Answer | undefined> {
    signal?.throwIfAborted();
    const unlisten = signal && onAbort(signal, () => this.close());
    try {
      return unpack(await reads.ask({ type: WATCH_TYPE, id, method: "next", headers: null,
        readsEvents: method === FOLLOW || method === HISTORY,
        payload: pack([type, method, payload, cursor]) }, Infinity, this.#ended.signal)) as Answer;
    } catch (error) {
      signal?.throwIfAborted();
      if (this.#ended.signal.aborted) return undefined;
      throw error;
    } finally {
      unlisten?.();
    }
  }
}
