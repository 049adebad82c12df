// The committed events of an entity, read through watches of pages (lib/wire/EVENTS.md).

import * as check from "./checks.js";
import { ShardbusError } from "./errors.js";
import type { Rules } from "./rules.js";
import { read } from "./values.js";
import { Condition, within } from "./waiting.js";
import type { Watch } from "./watch.js";

/** A revision, an event's cursor, "oldest" or "now". */
export type EventPosition = number | bigint | string;

export interface CommittedEvent<Event = unknown> {
  revision: number;
  event: Event;
  /** To continue from. Unlike a revision, it reveals a changed history. */
  cursor: string;
  /** Unix time of the commit, by the store's clock. */
  timeMs: number;
  /** Of the type when the event was stored, or of the definition that has upgraded it. */
  version: number;
}

export interface FollowOptions {
  /** Default: 0. */
  after?: EventPosition;
  /** Ends the reading, which then rejects with the signal's reason. */
  signal?: AbortSignal;
  /** Rebuilds each event by this shape, such as a `shape.variant`. Default: the definition's. */
  eventShape?: unknown;
}

export interface HistoryOptions extends FollowOptions {
  /** Instead of `after`: reads backwards from here, with the newest first. */
  before?: EventPosition;
  /** At most 1000. Default: 100. */
  limit?: number;
  /** Default: 5000. */
  timeoutMs?: number;
}

export type Packed =
  [revision: number, cursor: string, timeMs: number, version: number, data: Uint8Array];
export type Page = [next: string, events: Packed[]];

export function position(what: string, given: unknown): string | undefined {
  if (given === undefined || typeof given === "string") return given;
  if (typeof given === "number" || typeof given === "bigint") return String(given);
  throw check.invalid(what, given, 'give a revision, the cursor of an event, "oldest" or "now"');
}

/** What a reader needs of the source's definition. */
export interface SourceCodec {
  readonly version: number;
  readonly eventRules: Rules;
  unpackEvent(version: number, data: Uint8Array, rules: Rules): unknown;
}

/** Throws `decode_failed`. */
export type EventReader = (packed: Packed) => CommittedEvent;

/** With a definition's codec, events are upgraded as in a recovery. Bare rules take any version. */
export function eventReader(form: SourceCodec | Rules): EventReader {
  const [codec, own] = "eventRules" in form ? [form, form.eventRules] : [undefined, form];
  const rules = { ...own, followed: true };
  return ([revision, cursor, timeMs, stored, data]) => {
    try {
      const event = codec ? codec.unpackEvent(stored, data, rules) : read(data, rules);
      return { revision, event, cursor, timeMs, version: codec?.version ?? stored };
    } catch (cause) {
      const text = cause instanceof ShardbusError ? cause.text : String(cause);
      throw new ShardbusError("decode_failed", `event ${revision}: ${text}`, { cause });
    }
  };
}

export async function firstPage(pages: Watch<Page>, decode: EventReader,
                                timeoutMs: number): Promise<CommittedEvent[]> {
  try {
    const { value } = await within(pages.next(), timeoutMs, undefined, () => {
      throw new ShardbusError("timeout", "the events did not come in time; read them again");
    });
    return value![1].map((packed) => decode(packed));
  } finally {
    pages.close();
  }
}

/**
 * The committed events of one entity, once and in order. It continues through moves and lost
 * connections, and holds one page at most.
 */
export class Follower<Event = unknown>
implements AsyncIterableIterator<CommittedEvent<Event>>, Disposable {
  readonly #pages: Watch<Page>;
  readonly #decode: EventReader;
  readonly #signal?: AbortSignal;
  readonly #fetched = new Condition();
  #events: Packed[] = []; // in reverse
  #fetching?: Promise<void>; // it outlasts a timeout
  #failure?: { error: unknown };
  #closed = false;

  /** Use `EntityRef.follow`. */
  constructor(pages: Watch<Page>, decode: EventReader, signal?: AbortSignal) {
    this.#pages = pages;
    this.#decode = decode;
    this.#signal = signal;
  }

  /**
   * Waits for an event, by default without a limit. A `timeout` loses none, and after
   * `decode_failed` it goes on with the next. Every later call repeats any other error.
   */
  async next({ timeoutMs }: { timeoutMs?: number } = {}):
      Promise<IteratorResult<CommittedEvent<Event>, undefined>> {
    const deadline = timeoutMs === undefined ? undefined
      : performance.now() + check.duration("timeoutMs", timeoutMs, 0);
    while (!this.#closed) {
      this.#signal?.throwIfAborted();
      if (this.#failure) throw this.#failure.error;
      const first = this.#events.pop();
      if (first) {
        return { done: false, value: this.#decode(first) as CommittedEvent<Event> };
      }
      this.#fetching ??= this.#fetch();
      if (deadline === undefined) {
        await this.#fetching;
      } else if (!await this.#fetched.until(() => !this.#fetching,
        Math.max(0, deadline - performance.now()))) {
        throw new ShardbusError("timeout", "no event came in time; the follower is still open");
      }
    }
    return { done: true, value: undefined };
  }

  /** Ends the follower without an error, also while a `next` is waiting. */
  close(): void {
    this.#closed = true;
    this.#events = [];
    this.#pages.close();
  }

  return(): Promise<IteratorResult<CommittedEvent<Event>, undefined>> {
    this.close();
    return this.next();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  async #fetch(): Promise<void> {
    try {
      this.#events = (await this.#pages.next()).value?.[1].reverse() ?? [];
    } catch (error) {
      this.#failure = { error };
    }
    this.#fetching = undefined;
    this.#fetched.notify();
  }
}
