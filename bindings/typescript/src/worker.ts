import { parseAddresses } from "./addresses.js";
import { Calls } from "./calls.js";
import * as check from "./checks.js";
import { behavioursOf } from "./description.js";
import { type ConnectOptions, Dialer, type Warn } from "./dialer.js";
import { byName, type EntityType } from "./entity-type.js";
import { ClosedError, ShardbusError } from "./errors.js";
import { loadInspector } from "./hidden.js";
import { Host, WINDOW } from "./host.js";
import { escaping } from "./log.js";
import { PauseWatch } from "./pause-watch.js";
import { describeProcess } from "./process.js";
import { leaveAfterGoodbye } from "./release-0-3.js";
import type { Session } from "./session.js";
import { Condition } from "./waiting.js";
import { type Envelope, Kind } from "./wire.js";

const FEATURES = ["lifecycle", "durable", "transfer", "pressure", "calls", "patches", "workers",
  "clock", "slots", "enqueue", "close", "drop"];
const STOP_MS = 10_000;
const SIGNALS = ["SIGTERM", "SIGINT"] as const;

/** Runs entities for one node at a time. It reconnects by itself until it is stopped. */
export class Worker implements AsyncDisposable {
  readonly #types: ReadonlyMap<string, EntityType>;
  readonly #warn: Warn;
  readonly #calls: Calls;
  readonly #dialer: Dialer;
  readonly #changed = new Condition();
  readonly #maxPauseMs: number;
  readonly #lostStates = new Map<string, number>();
  #unhandledTells = 0;
  /** Wakes `runUntilSignal`. */
  readonly #ending = new Condition();
  /** One for each open session. All but the newest are closing, and have no entities. */
  readonly #hosts = new Map<Session, Host>();
  /** What a closing session had no credit for. */
  #unsentAnswers: Envelope[] = [];
  #pauses?: PauseWatch;
  /** The stop's timeout and start, and all hosts that have taken part in it. */
  #leaving?: { timeoutMs: number; began: number; hosts: Host[] };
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
    this.#types = byName(types);
    this.#warn = escaping(options.warn);
    this.#calls = new Calls(this.#warn);
    this.#maxPauseMs = check.duration("maxPauseMs", options.maxPauseMs ?? 0, 0);
    const views = types.some(({ needs }) => needs.includes("views"));
    const hello = {
      role: "worker", features: views ? [...FEATURES, "views"] : FEATURES, credit: WINDOW,
      process: describeProcess(parseAddresses(addresses).length, this.#maxPauseMs),
      types: [...this.#types.values()].map(({ hosted }) => hosted),
      behaviours: behavioursOf([...this.#types.values()]),
    };
    this.#dialer = new Dialer(addresses, options, hello, {
      opened: (session) => this.#opened(session),
      received: (session, envelope, size) => this.#received(session, envelope, size),
      draining: (session, lastHost) => this.#draining(session, lastHost),
      acknowledged: (session) => this.#calls.acknowledged(session),
      ticked: () => this.#pauses?.tick(),
      closed: (session, why) => this.#closed(session, why),
      refused: () => this.#ending.notify(),
    });
  }

  /**
   * Finishes running handlers, hands the entities and their states back, and disconnects. If that
   * makes no progress for `timeoutMs` (default 10000), it disconnects and rejects with `timeout`.
   * It rejects with `unknown_outcome` if an entity could not be saved or was dropped meanwhile, or
   * if replies or tells were lost with their session.
   * Messages that have not started after half the timeout go back to the node.
   * It rejects with `config_mismatch` if all nodes are refusing a worker with a type of `define`.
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
   * Waits for SIGTERM, SIGINT, a call of `stop` or a refusal, and stops. It rejects as `stop` does,
   * and also if states or tells were lost, which ends the process with code 1 unless it is caught.
   * A second signal has its usual effect.
   */
  async runUntilSignal({ timeoutMs = STOP_MS }: { timeoutMs?: number } = {}): Promise<void> {
    check.duration("timeoutMs", timeoutMs);
    let signalled = false;
    const begin = () => {
      signalled = true;
      this.#ending.notify();
    };
    const ends = () => signalled || !!(this.#leaving ?? this.#refusal);
    for (const signal of SIGNALS) process.on(signal, begin);
    while (!ends()) await this.#ending.until(ends, check.DAY_MS);
    for (const signal of SIGNALS) process.off(signal, begin);
    await this.stop({ timeoutMs });
    const loss = this.#describeLoss();
    if (loss) throw new ShardbusError("unknown_outcome", loss);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #leave(timeoutMs: number): Promise<void> {
    const refusal = this.#refusal;
    const hosts = [...this.#hosts.values()];
    this.#leaving = { timeoutMs, began: performance.now(), hosts };
    this.#ending.notify();
    for (const host of hosts) host.leave(timeoutMs);
    let dialing = true;
    void this.#dialer.windDown(() => {
      this.#calls.stop(); // no handler will run again, and tasks must not prolong the stop
      return this.#hasUnsent;
    }, { types: [], behaviours: {} }).then(() => {
      dialing = false;
      this.#changed.notify();
    });
    try {
      await this.#whileProgressing(() => !dialing && !this.#hosts.size, hosts, timeoutMs);
      if (refusal) throw refusal;
      this.#checkHandoff(hosts, timeoutMs);
    } finally {
      this.#calls.stop();
      this.#dialer.close();
      this.#calls.failQueued(new ClosedError());
    }
  }

  /** A node may accept a release, and refuse it once it has read the earlier ones. */
  get #refusal(): ShardbusError | undefined {
    const { refusal } = this.#dialer;
    const isDefined = [...this.#types.values()].some(({ defined }) => defined);
    return isDefined && refusal?.code === "config_mismatch" ? refusal : undefined;
  }

  get #hasUnsent(): boolean {
    return this.#calls.unsent > 0 || this.#unsentAnswers.length > 0
      || [...this.#hosts.values()].some(({ answers }) => answers.waiting);
  }

  async #whileProgressing(done: () => boolean, hosts: Host[], timeoutMs: number): Promise<void> {
    const progress = () => hosts.reduce((sum, host) => sum + host.progress, 0);
    for (let before = -1; !done() && progress() !== before;) {
      before = progress();
      await this.#changed.until(() => done() || progress() !== before, timeoutMs);
    }
  }

  /** A close that only lacks the node's last answer has lost nothing. */
  #checkHandoff(hosts: Host[], timeoutMs: number): void {
    const stuck = [...this.#hosts.values()].find(({ released }) => !released);
    if (stuck) throw this.#giveUp(stuck.unfinished, timeoutMs);
    for (const { loss } of hosts) {
      if (loss !== undefined) throw new ShardbusError("unknown_outcome", loss);
    }
    if (this.#hasUnsent || this.#calls.unconfirmedTells) {
      throw new ShardbusError("timeout", `after ${timeoutMs} ms no node has accepted the worker's `
        + "last replies and messages; raise timeoutMs, or give it another node's address");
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

  /** The node has answered the empty OFFER. The session ends once all is sent and confirmed. */
  async #release(host: Host, goodbye: Envelope): Promise<void> {
    if (host.wasLast) return; // the next session decides what is lost
    const lost = (goodbye[3] ?? {}) as Record<string, number>;
    const tells = (goodbye[4] ?? 0) as number;
    const { session } = host;
    host.released = true;
    for (const [type, count] of Object.entries(lost)) this.#lostStates.set(type, count);
    this.#unhandledTells += tells;
    if (Object.keys(lost).length || tells) this.#warn(this.#describeLoss());
    if (session.drained) return; // DONE ends it
    this.#calls.stop();
    await Promise.all([host.answers.sent(), this.#calls.sent()]);
    session.ping(() => {
      if (session.drained) return;
      this.#calls.acknowledged(session); // this PONG may precede the one that the tells await
      session.leave(new ClosedError());
    });
  }

  #describeLoss(): string {
    const counts = [...this.#lostStates].map(([type, count]) => `${count} of ${type}`);
    const tells = this.#unhandledTells;
    return [
      counts.length && `in-memory states were lost with their last host: ${counts.join(", ")}; `
        + "start another worker first, or set persistence",
      tells && `the worker left ${tells} tells unhandled as their last host; ` +
        "stop their senders first, or raise timeoutMs",
    ].filter(Boolean).join("; ");
  }

  #opened(session: Session): void {
    const subscriber = [...this.#types.values()].find((type) => type.subscribes);
    if (subscriber && !session.welcome.features?.includes("enqueue")) {
      throw new ShardbusError("version_mismatch", `${session.endpoint} would ignore the `
        + `subscriptions of ${subscriber.name}; upgrade the node to 0.4.0`);
    }
    const needed = ["lifecycle", "transfer"];
    for (const { needs } of this.#types.values()) needed.push(...needs);
    if (this.#maxPauseMs) needed.push("workers");
    for (const feature of needed) {
      if (session.welcome.features?.includes(feature)) continue;
      throw new ShardbusError("config_mismatch",
        `${session.endpoint} lacks the ${feature} feature; upgrade the node`);
    }
    this.#pauses = new PauseWatch(session.welcome.ping_ms ?? 0, this.#maxPauseMs);
    const host = new Host(session, this.#calls, this.#types, this.#warn);
    this.#hosts.set(session, host);
    for (const answer of this.#unsentAnswers.splice(0)) host.answers.send(answer);
    this.#calls.opened(session);
    if (this.#leaving) {
      this.#leaving.hosts.push(host);
      host.leave(this.#leaving.timeoutMs, performance.now() - this.#leaving.began);
    }
  }

  #received(session: Session, envelope: Envelope, size: number): void {
    const host = this.#hosts.get(session)!;
    host.received(envelope, size); // first, so that replies get new credit before calls do
    this.#calls.received(envelope);
    if (envelope[0] === Kind.goodbye) {
      if (this.#leaving) void this.#release(host, envelope);
      else void leaveAfterGoodbye(session, this.#calls);
    }
    this.#changed.notify();
  }

  #draining(session: Session, lastHost: boolean): void {
    const host = this.#hosts.get(session)!;
    this.#calls.draining(session);
    this.#unsentAnswers = host.answers.takeUnsent();
    host.wasLast = lastHost && !host.released;
    if (host.wasLast) this.#dialer.expectBacklog();
    host.released = true;
    host.dropEntities();
  }

  #closed(session: Session, cause: ShardbusError): void {
    const host = this.#hosts.get(session)!;
    const expected = cause instanceof ClosedError || session.drained;
    const pause = expected ? undefined : this.#pauses?.explain();
    const why = pause ? new ShardbusError(cause.number, `${cause.text}: ${pause}`) : cause;
    if (pause) this.#warn(`the session ended: ${pause}`);
    if (this.#leaving && !host.released) {
      this.#warn(`the session ended before all entities were handed back: ${why.message}`);
    }
    let lost = host.answers.takeUnsent().length;
    host.closed();
    this.#hosts.delete(session);
    lost += this.#calls.closed(session, why);
    if (!session.drained) {
      const stale = new ShardbusError("stale_owner", `the session ended: ${why.message}`);
      lost += this.#calls.failQueued(stale, ({ origin }) => !!origin?.host.session.drained);
    }
    if (lost) host.loss ??= `no node has confirmed ${lost} replies and tells: ${why.message}`;
    this.#changed.notify();
  }
}
