import { Calls } from "./calls.js";
import * as check from "./checks.js";
import { type ConnectOptions, Dialer, type Warn } from "./dialer.js";
import { EntityType } from "./entity-type.js";
import { ShardbusError } from "./errors.js";
import { Host, WINDOW } from "./host.js";
import { escaping } from "./log.js";
import type { Session } from "./session.js";
import { Condition } from "./waiting.js";
import { type Envelope, Kind } from "./wire.js";

const FEATURES = ["lifecycle", "durable", "transfer", "pressure", "calls", "patches"];
// How long a stopping worker starts handlers. The rest of the node's handoff_timeout is for those
// that are running then.
const FINISH_MS = 2000;

/** Runs entities for one node at a time. It reconnects by itself until it is stopped. */
export class Worker implements AsyncDisposable {
  readonly #types = new Map<string, EntityType>();
  readonly #warn: Warn;
  readonly #calls: Calls;
  readonly #dialer: Dialer;
  readonly #changed = new Condition();
  #host?: Host;
  #released = false; // the node has taken all entities back
  #stopping?: Promise<void>;

  /** Resolves once a node has accepted the worker. It starts at a random one of the addresses. */
  static async start(addresses: string | readonly string[], types: readonly EntityType[],
                     options: ConnectOptions = {}): Promise<Worker> {
    const worker = new Worker(addresses, types, options);
    await worker.#dialer.start();
    return worker;
  }

  private constructor(addresses: string | readonly string[], types: readonly EntityType[],
                      options: ConnectOptions) {
    for (const type of Array.isArray(types) ? types as unknown[] : []) {
      if (type instanceof EntityType) this.#types.set(type.name, type as EntityType);
    }
    if (!this.#types.size || this.#types.size !== types.length) {
      throw check.invalid("types", types, "list results of defineEntity, with distinct names");
    }
    this.#warn = escaping(options.warn);
    this.#calls = new Calls(this.#warn);
    const hello = {
      role: "worker", features: FEATURES, credit: WINDOW,
      types: types.map(({ name, shards }) => [name, shards]),
      behaviours: Object.fromEntries(types.map(({ name, behaviour }) => [name, behaviour])),
    };
    this.#dialer = new Dialer(addresses, options, hello, {
      opened: (session) => this.#opened(session),
      received: (envelope, size) => this.#received(envelope, size),
      closed: (why) => this.#closed(why),
    });
  }

  /**
   * Finishes running handlers, hands the entities and their states back, and disconnects. If that
   * makes no progress for `timeoutMs` (default 10000), it disconnects and rejects with `timeout`.
   * It rejects with `unknown_outcome` if an entity could not be saved or was dropped meanwhile.
   * Messages that have not started after 2 s, or half the timeout, go back to the node.
   */
  stop({ timeoutMs = 10_000 }: { timeoutMs?: number } = {}): Promise<void> {
    return this.#stopping ??= this.#leave(check.duration("timeoutMs", timeoutMs));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #leave(timeoutMs: number): Promise<void> {
    this.#dialer.stopReconnecting();
    const host = this.#host;
    try {
      if (!host) return;
      host.loss = undefined;
      host.session.send(Kind.offer, []);
      const done = () => this.#released || !this.#host;
      const finishMs = Math.min(FINISH_MS, timeoutMs / 2);
      if (!await this.#changed.until(done, finishMs)) host.returnUnstarted();
      for (let before = host.progress; ; before = host.progress) {
        if (await this.#changed.until(done, timeoutMs)) break;
        if (host.progress === before) {
          throw new ShardbusError("timeout", `handlers were still running after ${timeoutMs} ms, `
            + "so their entities lose state that is not durable; raise timeoutMs");
        }
      }
      let confirmed = false;
      void host.answers.sent().then(() => host.session.ping(() => confirmed = true));
      await this.#changed.until(() => confirmed || !this.#host, timeoutMs);
      if (host.loss !== undefined) throw new ShardbusError("unknown_outcome", host.loss);
    } finally {
      this.#calls.stop();
      this.#dialer.close();
    }
  }

  #opened(session: Session): void {
    const needed = ["lifecycle", "transfer"];
    for (const { durable, definition } of this.#types.values()) {
      if (durable || definition.remember) needed.push("durable");
      if (definition.maxConcurrency) needed.push("calls");
    }
    for (const feature of needed) {
      if (session.welcome.features?.includes(feature)) continue;
      throw new ShardbusError("config_mismatch",
        `${session.endpoint} lacks the ${feature} feature; upgrade the node`);
    }
    this.#host = new Host(session, this.#calls, this.#types, this.#warn);
    this.#calls.opened(session);
  }

  #received(envelope: Envelope, size: number): void {
    if (!this.#host) return;
    this.#host.received(envelope, size); // first, so that replies get new credit before calls do
    this.#calls.received(envelope);
    if (envelope[0] === Kind.goodbye) {
      if (this.#stopping) this.#released = true;
      else void this.#calls.nodeLeaves(this.#host.session);
    }
    this.#changed.notify();
  }

  #closed(why: ShardbusError): void {
    if (this.#stopping && !this.#released) {
      this.#warn(`the session ended before all entities were handed back: ${why.message}`);
    }
    this.#host?.closed();
    this.#host = undefined;
    this.#calls.closed(why);
    this.#calls.failQueued(new ShardbusError("stale_owner", `the session ended: ${why.message}`));
    this.#changed.notify();
  }
}
