import { Calls } from "./calls.js";
import * as check from "./checks.js";
import { type ConnectOptions, Dialer } from "./dialer.js";
import { type AnyMethods, type EntityId, EntityRef, type Route } from "./entity-ref.js";
import type { EntityType } from "./entity-type.js";
import { ClosedError } from "./errors.js";
import { escaping } from "./log.js";
import { type PageOptions, query, type QueryOptions, type Row, storedIds } from "./queries.js";
import { Reads } from "./reads.js";
import { leaveAfterGoodbye } from "./release-0-3.js";
import { completePolicy, type RetryPolicy } from "./retry.js";
import { Kind } from "./wire.js";
import type { ValueOf } from "./shape.js";

export interface ClientOptions extends ConnectOptions {
  /** The default for every ask. Without it, an ask has one attempt. */
  retry?: RetryPolicy | boolean;
}

export interface WaitOptions {
  /** Default: 30000. */
  timeoutMs?: number;
  signal?: AbortSignal;
}

/** A connection to a cluster. It reconnects by itself, and keeps the process alive until closed. */
export class Client implements AsyncDisposable {
  readonly #calls: Calls;
  readonly #dialer: Dialer;
  readonly #route: Route & { reads: Reads };
  #closing?: Promise<void>;

  /** Resolves once one of the nodes, tried in order, has completed the handshake. */
  static async connect(addresses: string | readonly string[] = "tcp://127.0.0.1:7400",
                       options: ClientOptions = {}): Promise<Client> {
    const client = new Client(addresses, options);
    await client.#dialer.start();
    return client;
  }

  private constructor(addresses: string | readonly string[], options: ClientOptions) {
    const calls = this.#calls = new Calls(escaping(options.warn));
    const hello = { role: "client", features: ["lifecycle", "calls", "enqueue", "close"] };
    this.#dialer = new Dialer(addresses, options, hello, {
      opened: (session) => calls.opened(session),
      received: (session, envelope) => {
        if (envelope[0] === Kind.goodbye) void leaveAfterGoodbye(session, calls);
        else calls.received(envelope);
      },
      draining: (session) => calls.draining(session),
      acknowledged: (session) => calls.acknowledged(session),
      closed: (session, why) => calls.closed(session, why),
    });
    this.#route = {
      reads: new Reads(calls, this.#dialer),
      retry: typeof options.retry === "object" ? completePolicy(options.retry) : options.retry,
      ask: (message, timeoutMs, signal) => calls.submit(message, true, timeoutMs, signal),
      askFor: calls.askFor.bind(calls),
      tell: (message, timeoutMs, signal) => calls.submit(message, false, timeoutMs, signal),
    };
  }

  /** Returns a reference; nothing is sent. Messages to one entity are handled in order. */
  entity<Methods = AnyMethods, Event = unknown>(type: string | EntityType<Methods, unknown, Event>,
                                                id: EntityId): EntityRef<Methods, Event> {
    return new EntityRef(this.#route, type, id);
  }

  /** Yields the views of a type that has a `storedView`. It fetches one page at a time. */
  query<Declared>(type: string | EntityType, options: QueryOptions & { viewShape: Declared }):
      AsyncGenerator<Row<ValueOf<Declared>>, void>;
  query<View = Record<string, unknown>>(
    type: string | EntityType<unknown, View>, options?: QueryOptions,
  ): AsyncGenerator<Row<View>, void>;
  query<View = Record<string, unknown>>(
    type: string | EntityType<unknown, View>, options: QueryOptions = {},
  ): AsyncGenerator<Row<View>, void> {
    return query(this.#route.reads, type, options);
  }

  /** Yields the ids of a durable type's stored entities: as strings, unless they are not UTF-8. */
  storedIds(type: string | EntityType, options: PageOptions = {}): AsyncGenerator<EntityId, void> {
    return storedIds(this.#route.reads, type, options);
  }

  /**
   * Waits until a node has accepted every earlier tell, not until they are handled. Rejects with
   * an UndeliveredError if some are pending at the timeout or were lost since the last flush, and
   * with the node's error if it refused one.
   */
  async flush({ timeoutMs = 30_000, signal }: WaitOptions = {}): Promise<void> {
    await this.#calls.flush(check.duration("timeoutMs", timeoutMs), signal);
  }

  /** Flushes and disconnects, also if the flush rejects. Open asks and watches fail. */
  close(options?: WaitOptions): Promise<void> {
    this.#calls.stop();
    return this.#closing ??= this.flush(options).finally(() => {
      this.#dialer.close();
      this.#calls.failQueued(new ClosedError());
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
