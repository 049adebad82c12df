import type { Message } from "./calls.js";
import * as check from "./checks.js";
import { ShardbusError } from "./errors.js";
import {
  type CommittedEvent, type EventReader, eventReader, firstPage, Follower, type FollowOptions,
  type HistoryOptions, type Page, position, type SourceCodec,
} from "./follower.js";
import { discardSlots, isSlotId } from "./id-slots.js";
import type { Reads } from "./reads.js";
import type { Rejected } from "./rejected.js";
import { retrying, type RetryPolicy } from "./retry.js";
import { type Rules, rulesFor } from "./rules.js";
import type { ValueOf } from "./shape.js";
import { PLAIN, read, write } from "./values.js";
import { Watch, type WatchOptions } from "./watch.js";
import { ENQUEUE_TYPE, FOLLOW, type Headers, HISTORY, PAYLOAD_BYTES } from "./wire.js";
import { unowned } from "./work.js";

/** A string stands for its UTF-8. At most 256 bytes. */
export type EntityId = string | Uint8Array;

/** W3C trace context. Malformed values are left out, so HTTP headers need no check. */
export interface Trace {
  traceparent?: string;
  tracestate?: string;
}

export interface TellOptions extends Trace {
  /** For an ask, the time until its reply (default 5000). For a tell, until it is sent (30000). */
  timeoutMs?: number;
  /** Rejects the call with the signal's reason. An ask is also cancelled at its entity. */
  signal?: AbortSignal;
  /** At most 64 bytes. The entity handles one message with this id; repeats get its reply. */
  operation?: string | Uint8Array;
}

export interface AskOptions extends TellOptions {
  /** Repeats the ask after transient errors, with a generated operation id if it has none. */
  retry?: RetryPolicy | boolean;
  /** Rebuilds the reply by this shape. Default: the one in the definition's `replyShapes`. */
  replyShape?: unknown;
}

/** The timeout (default 5000) is the time until the message is committed. */
export type EnqueueOptions = Omit<AskOptions, "replyShape">;

/** Describes a type whose definition is not at hand: any method, with unknown values. */
export type AnyMethods = Record<string, (payload?: unknown) => unknown>;

type Arguments<Method, Options> = Method extends (payload: infer Payload) => unknown
  ? undefined extends Payload
    ? [payload?: Payload, options?: Options] : [payload: Payload, options?: Options]
  : never;
type Reply<Method> = Method extends (payload: never) => infer Result
  ? Exclude<Awaited<Result>, Rejected> : never;

/** Where a reference sends its messages: to a client's session, or through a handler's turn. */
export interface Route {
  /** Only a client has it. */
  readonly reads?: Reads;
  readonly retry?: RetryPolicy | boolean;
  readonly trace?: Trace;
  /** On the clock of `performance.now`. */
  readonly deadline?: number;
  /** Cancels an ask that begins now, as its own signal does. */
  readonly signal?: AbortSignal;
  ask(message: Message, timeoutMs: number, signal?: AbortSignal): Promise<Uint8Array | undefined>;
  /** Like `ask`, but resolves to the decoded reply. */
  askFor?(rules: Rules, message: Message, timeoutMs: number,
          signal?: AbortSignal): Promise<unknown>;
  /** Throws if it refuses the message at once. */
  tell(message: Message, timeoutMs: number, signal?: AbortSignal): Promise<unknown>;
  /** May return the rejection for a tell that was refused at once. */
  tellRefused?(type: string, error: unknown): Promise<never> | undefined;
  /** Gets any other failure of a tell, which then needs no other handler. */
  readonly tellFailed?: (error: unknown) => void;
}

const PARENT = /^(?!ff)[0-9a-f]{2}-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}/;
const STATE = /^[\t -~]{1,512}$/;

export function traceOf(from: { [Key in keyof Trace]?: unknown } | null): Trace | undefined {
  const parent = typeof from?.traceparent === "string" && PARENT.exec(from.traceparent.trim());
  if (!parent) return undefined;
  const state = from.tracestate;
  return { traceparent: `00${parent[0].slice(2)}`, // later versions begin with the same fields
    tracestate: typeof state === "string" && STATE.test(state) ? state : undefined };
}

const PAYLOAD = rulesFor("payload", "sent");
/** The repeat of an operation may have built its sets in another order. */
const REPEATABLE_PAYLOAD = { ...PAYLOAD, sortsSets: true };

export function packPayload(value: unknown, rules = PAYLOAD): Uint8Array {
  const payload = write(value, rules);
  if (payload.length <= PAYLOAD_BYTES) return payload;
  throw new ShardbusError("too_large",
    `the payload has ${payload.length} bytes, limit ${PAYLOAD_BYTES}; send it in parts`);
}

interface KnownType {
  name: string;
  replies?: ReadonlyMap<string, Rules>;
  codec?: SourceCodec;
}

/** The address of one entity. `Methods` maps each method to `(payload) => reply`. */
export class EntityRef<Methods = AnyMethods, Event = unknown> {
  readonly type: string;
  readonly #id: Uint8Array;
  readonly #route: Route;
  readonly #known?: KnownType;

  /** Use `Client.entity` or `Context.entity`. */
  constructor(route: Route, type: string | KnownType, id: EntityId) {
    this.type = check.text("the type", typeof type === "object" ? type?.name : type, 1, 64);
    this.#id = check.bytes("the id", id, 256);
    this.#route = route;
    if (typeof type === "object") this.#known = type;
  }

  /** Calls a method and resolves to its reply. Rejects with a ShardbusError. */
  ask<Name extends keyof Methods & string, Declared = unknown>(
    method: Name, ...rest: Arguments<Methods[Name], AskOptions & { replyShape?: Declared }>
  ): Promise<unknown extends Declared ? Reply<Methods[Name]> : NoInfer<ValueOf<Declared>>>;
  ask(method: string, payload?: unknown, options?: AskOptions): Promise<unknown> {
    return unowned(() => this.#ask(method, payload, options));
  }

  /**
   * Sends a message that gets no reply. Resolves once it is sent, so awaiting it applies
   * backpressure. If it rejects, nothing was sent. A durable handler that ignores the rejection
   * fails and is rolled back.
   */
  tell<Name extends keyof Methods & string>(
    method: Name, ...rest: Arguments<Methods[Name], TellOptions>): Promise<void>;
  tell(method: string, payload?: unknown, options: TellOptions = {}): Promise<void> {
    return unowned(() => this.#tell(method, payload, options));
  }

  #tell(method: string, payload: unknown, options: TellOptions): Promise<void> {
    const route = this.#route;
    let sent: Promise<void>;
    try {
      sent = route.tell(this.#message(method, payload, options),
        check.duration("timeoutMs", options.timeoutMs ?? 30_000), options.signal)
        .then(() => undefined);
    } catch (error) {
      const refusal = route.tellRefused?.(this.type, error);
      if (refusal) return refusal;
      sent = Promise.reject(error as Error);
    }
    if (route.tellFailed) sent.catch(route.tellFailed);
    return sent;
  }

  /**
   * Stores a message, and resolves once it is committed. It is then handled once, in the order of
   * these calls, or becomes a dead letter. Rejects as an ask does, and with `mailbox_full` if the
   * entity's stored queue is full.
   */
  enqueue<Name extends keyof Methods & string>(
    method: Name, ...rest: Arguments<Methods[Name], EnqueueOptions>): Promise<void>;
  enqueue(method: string, payload?: unknown, options: EnqueueOptions = {}): Promise<void> {
    return unowned(async () => {
      const message = this.#message(method, payload, options);
      await this.#startAsk({ ...message, type: ENQUEUE_TYPE,
        payload: packPayload([this.type, message.payload]) }, options);
    });
  }

  /**
   * Follows the result of a read-only method; nothing is sent before the first read. Throws for a
   * bad argument, and for a handler's reference.
   */
  watch<Name extends keyof Methods & string, Declared = unknown>(
    method: Name, ...rest: Arguments<Methods[Name], WatchOptions & { replyShape?: Declared }>
  ): Watch<unknown extends Declared ? Reply<Methods[Name]> : NoInfer<ValueOf<Declared>>>;
  watch(method: string, payload?: unknown, options: WatchOptions = {}): Watch<unknown> {
    const { reads } = this.#route;
    if (!reads) {
      throw new ShardbusError("invalid_argument",
        `a handler's reference cannot watch ${this.type}.${method}; use that of a Client`);
    }
    return new Watch(reads, this.#message(method, payload, {}),
      this.#replyRules(method, options.replyShape), options.signal);
  }

  /**
   * Yields the committed events. Nothing is sent before the first read, so "now" is the time of
   * that. Throws for a handler's reference.
   */
  follow<Declared = unknown>(options?: FollowOptions & { eventShape?: Declared }):
    Follower<unknown extends Declared ? Event : NoInfer<ValueOf<Declared>>>;
  follow({ after, eventShape, signal }: FollowOptions = {}): Follower {
    return new Follower(this.#pages(FOLLOW, { after: position("after", after) }, signal),
      this.#eventReader(eventShape), signal);
  }

  /** Reads one page of events. Large ones make it shorter, so only an empty page is the end. */
  history<Declared = unknown>(options?: HistoryOptions & { eventShape?: Declared }):
    Promise<CommittedEvent<unknown extends Declared ? Event : NoInfer<ValueOf<Declared>>>[]>;
  async history(options: HistoryOptions = {}): Promise<CommittedEvent[]> {
    const { after, before, limit, eventShape, signal, timeoutMs = 5000 } = options;
    const query = { after: position("after", after), before: position("before", before), limit };
    return firstPage(this.#pages(HISTORY, query, signal), this.#eventReader(eventShape),
      check.duration("timeoutMs", timeoutMs));
  }

  #pages(method: string, query: object, signal?: AbortSignal): Watch<Page> {
    const { reads } = this.#route;
    if (reads) return new Watch(reads, this.#message(method, query, {}), undefined, signal);
    throw new ShardbusError("invalid_argument",
      `a handler's reference cannot read the events of ${this.type}; use that of a Client`);
  }

  #eventReader(shape: unknown): EventReader {
    const own = shape === undefined ? this.#known?.codec : undefined;
    return eventReader(own ?? rulesFor("event", "stored", shape, false, true));
  }

  /** Starts the entity. Resolves to true if it was not active. */
  activate(options?: AskOptions): Promise<boolean> {
    return this.#ask("$activate", null, options) as Promise<boolean>;
  }

  /** Stops the entity, keeping only durable state. Resolves to true if it was active. */
  passivate(options?: AskOptions): Promise<boolean> {
    return this.#ask("$passivate", null, options) as Promise<boolean>;
  }

  #ask(method: string, payload: unknown, options: AskOptions = {}): Promise<unknown> {
    try {
      return this.#startAsk(this.#message(method, payload, options), options,
        this.#replyRules(method, options.replyShape));
    } catch (error) {
      return Promise.reject(error as Error);
    }
  }

  #startAsk(message: Message, options: AskOptions, rules?: Rules): Promise<unknown> {
    const route = this.#route;
    const { signal: own, retry = route.retry } = options;
    const signal = own && route.signal ? AbortSignal.any([own, route.signal]) : own ?? route.signal;
    let timeoutMs = check.duration("timeoutMs", options.timeoutMs ?? 5000);
    if (route.deadline !== undefined) {
      timeoutMs = Math.min(timeoutMs, Math.floor(route.deadline - performance.now()));
      if (timeoutMs <= 0) throw new ShardbusError("expired", "this handler's caller has given up");
    }
    if (!retry && route.askFor) return route.askFor(rules ?? PLAIN, message, timeoutMs, signal);
    return (retry && !this.type.startsWith("$") // those are not deduplicated
      ? retrying((again, left) => route.ask(again, left, signal), message,
        retry === true ? {} : retry, timeoutMs, signal)
      : route.ask(message, timeoutMs, signal)).then((reply) => read(reply, rules));
  }

  #replyRules(method: string, shape: unknown): Rules | undefined {
    return shape === undefined ? this.#known?.replies?.get(method)
      : rulesFor("reply", "sent", shape);
  }

  #message(method: string, payload: unknown, options: TellOptions): Message {
    const trace = traceOf(options) ?? this.#route.trace;
    let headers: Headers | null = trace ? { ...trace } : null;
    if (options.operation?.length !== 0 && options.operation !== undefined) {
      const op = check.bytes("operation", options.operation, 64);
      headers = { ...headers, op };
      if (isSlotId(op)) {
        // It comes from an earlier call, which the slot's next use would let the store forget.
        discardSlots();
        headers.$repeat = true;
      }
    }
    return { type: this.type, id: this.#id, method: check.text("the method", method, 0, 128),
      payload: packPayload(payload, headers?.op ? REPEATABLE_PAYLOAD : PAYLOAD), headers };
  }
}
