import { once } from "node:events";
import { parseAddresses } from "./addresses.js";
import { Calls } from "./calls.js";
import * as check from "./checks.js";
import { type ConnectOptions, Dialer, type Warn } from "./dialer.js";
import { EntityType } from "./entity-type.js";
import { ClosedError, ShardbusError } from "./errors.js";
import { loadInspector } from "./hidden.js";
import { Host, WINDOW } from "./host.js";
import { escaping } from "./log.js";
import { PauseWatch } from "./pause-watch.js";
import { describeProcess } from "./process.js";
import type { Session } from "./session.js";
import { Condition } from "./waiting.js";
import { type Envelope, Kind } from "./wire.js";

const FEATURES = ["lifecycle", "durable", "transfer", "pressure", "calls", "patches", "workers",
  "clock", "slots", "enqueue"];
// How long a stopping worker starts handlers. Its timeout is for those that are running then.
const FINISH_MS = 2000;
const STOP_MS = 10_000;
const SIGNALS = ["SIGTERM", "SIGINT"] as const;

/** Runs entities for one node at a time. It reconnects by itself until it is stopped. */
export class Worker implements AsyncDisposable {
  readonly #types = new Map<string, EntityType>();
  readonly #warn: Warn;
  readonly #calls: Calls;
  readonly #dialer: Dialer;
  readonly #changed = new Condition();
  readonly #maxPauseMs: number;
  readonly #lostStates = new Map<string, number>();
  readonly #stopBegan = new AbortController();
  #pauses?: PauseWatch;
  #host?: Host;
  #released = false; // the node has taken all entities back
  #stopping?: Promise<void>;

  /** Resolves once a node has accepted the worker. It starts at a random one of the addresses. */
  static async start(addresses: string | readonly string[], types: readonly EntityType[],
                     options: ConnectOptions = {}): Promise<Worker> {
    const worker = new Worker(addresses, types, options);
    if (types.some(({ durable, codec }) => durable && !codec.isPlain)) await loadInspector();
    await worker.#dialer.start();
    return worker;
  }

  private constructor(addresses: string | readonly string[], types: readonly EntityType[],
                      options: ConnectOptions) {
    for (const type of Array.isArray(types) ? types as unknown[] : []) {
      if (type instanceof EntityType) this.#types.set(type.name, type as EntityType);
    }
    if (!this.#types.size || this.#types.size !== new Set(types).size) {
      throw check.invalid("types", types, "list results of defineEntity, with distinct names");
    }
    this.#warn = escaping(options.warn);
    this.#calls = new Calls(this.#warn);
    this.#maxPauseMs = check.duration("maxPauseMs", options.maxPauseMs ?? 0, 0);
    const views = types.some(({ needs }) => needs.includes("views"));
    const hello = {
      role: "worker", features: views ? [...FEATURES, "views"] : FEATURES, credit: WINDOW,
      process: describeProcess(parseAddresses(addresses).length, this.#maxPauseMs),
      types: [...this.#types.values()].map(({ hosted }) => hosted),
      behaviours: Object.fromEntries(types.map(({ name, behaviour }) => [name, behaviour])),
    };
    this.#dialer = new Dialer(addresses, options, hello, {
      opened: (session) => this.#opened(session),
      received: (envelope, size) => this.#received(envelope, size),
      ticked: () => this.#pauses?.tick(),
      closed: (why) => this.#closed(why),
    });
  }

  /**
   * Finishes running handlers, hands the entities and their states back, and disconnects. If that
   * makes no progress for `timeoutMs` (default 10000), it disconnects and rejects with `timeout`.
   * It rejects with `unknown_outcome` if an entity could not be saved or was dropped meanwhile.
   * Messages that have not started after 2 s, or half the timeout, go back to the node.
   * States that no other host takes are not an error; see `lostStates`.
   */
  stop({ timeoutMs = STOP_MS }: { timeoutMs?: number } = {}): Promise<void> {
    return this.#stopping ??= this.#leave(check.duration("timeoutMs", timeoutMs));
  }

  /** After `stop`: how many in-memory states were lost with their last host, by type. */
  get lostStates(): ReadonlyMap<string, number> {
    return this.#lostStates;
  }

  /**
   * Waits for SIGTERM, SIGINT or a call of `stop`, and stops. It rejects as `stop` does, and also
   * if states were lost, which ends the process with code 1 unless it is caught. A second signal
   * has its usual effect.
   */
  async runUntilSignal({ timeoutMs = STOP_MS }: { timeoutMs?: number } = {}): Promise<void> {
    check.duration("timeoutMs", timeoutMs);
    const begin = () => this.#stopBegan.abort();
    for (const signal of SIGNALS) process.on(signal, begin);
    if (!this.#stopBegan.signal.aborted) await once(this.#stopBegan.signal, "abort");
    for (const signal of SIGNALS) process.off(signal, begin);
    await this.stop({ timeoutMs });
    if (this.#lostStates.size) throw new ShardbusError("unknown_outcome", this.#describeLoss());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #leave(timeoutMs: number): Promise<void> {
    this.#stopBegan.abort();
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
        if (host.progress === before) throw this.#giveUp(host.unfinished, timeoutMs);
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

  #giveUp(unfinished: string[], timeoutMs: number): ShardbusError {
    const more = unfinished.length > 3 ? ` and ${unfinished.length - 3} more` : "";
    const text = `after ${timeoutMs} ms the worker abandoned `
      + `${unfinished.slice(0, 3).join(", ") || "the handoff"}${more}, so state that is not `
      + "durable may be lost; raise timeoutMs";
    this.#warn(text);
    return new ShardbusError("timeout", text);
  }

  #release(lost: Record<string, number>): void {
    this.#released = true;
    for (const [type, count] of Object.entries(lost)) this.#lostStates.set(type, count);
    if (Object.keys(lost).length) this.#warn(this.#describeLoss());
  }

  #describeLoss(): string {
    const counts = [...this.#lostStates].map(([type, count]) => `${count} of ${type}`);
    return `in-memory states were lost with their last host: ${counts.join(", ")}; `
      + "start another worker first, or set persistence";
  }

  #opened(session: Session): void {
    const needed = ["lifecycle", "transfer"];
    for (const { needs } of this.#types.values()) needed.push(...needs);
    if (this.#maxPauseMs) needed.push("workers");
    for (const feature of needed) {
      if (session.welcome.features?.includes(feature)) continue;
      throw new ShardbusError("config_mismatch",
        `${session.endpoint} lacks the ${feature} feature; upgrade the node`);
    }
    this.#pauses = new PauseWatch(session.welcome.ping_ms ?? 0, this.#maxPauseMs);
    this.#host = new Host(session, this.#calls, this.#types, this.#warn);
    this.#calls.opened(session);
  }

  #received(envelope: Envelope, size: number): void {
    if (!this.#host) return;
    this.#host.received(envelope, size); // first, so that replies get new credit before calls do
    this.#calls.received(envelope);
    if (envelope[0] === Kind.goodbye) {
      if (this.#stopping) this.#release((envelope[3] ?? {}) as Record<string, number>);
      else void this.#calls.nodeLeaves(this.#host.session);
    }
    this.#changed.notify();
  }

  #closed(cause: ShardbusError): void {
    const pause = cause instanceof ClosedError ? undefined : this.#pauses?.explain();
    const why = pause ? new ShardbusError(cause.number, `${cause.text}: ${pause}`) : cause;
    if (pause) this.#warn(`the session ended: ${pause}`);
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
