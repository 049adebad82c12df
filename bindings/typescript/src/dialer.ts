import { randomInt } from "node:crypto";
import {
  type Address, endpointOf, firstToAnswer, mechanismOf, parseAddresses, resolve,
} from "./addresses.js";
import * as check from "./checks.js";
import { ClosedError, describe, ShardbusError } from "./errors.js";
import { type Curve, loadKeys } from "./keys.js";
import { escaping, type Warn } from "./log.js";
import { type Ending, Session, type SessionEvents } from "./session.js";
import { Condition, within } from "./waiting.js";

export type { Warn };

export interface ConnectOptions {
  /** How long to wait for the first handshake. Default: 5000. */
  timeoutMs?: number;
  /** Aborts that wait; it has no effect afterwards. */
  signal?: AbortSignal;
  /** The cluster's name, if nodes of another one should be refused. */
  cluster?: string;
  /** A label for the node's log. */
  name?: string;
  /**
   * For a worker: how long its event loop may be blocked before the node ends the session, up to a
   * day. One that hangs keeps its entities for as long. Default: four of the node's ping intervals.
   */
  maxPauseMs?: number;
  /** Path of this program's secret certificate. */
  clientKey?: string;
  /** Path of the nodes' public certificate, or of a folder of `*.key` files. */
  serverKey?: string;
  /** Gets lost sessions, failed handlers and refused tells. Default: `console.warn`. */
  warn?: Warn;
}

/** Keeps one session open beside those that are closing, trying the addresses in turn. */
export class Dialer {
  /** Set while every address refuses for a reason that a retry does not cure. */
  refusal?: ShardbusError;
  readonly #addresses: Address[];
  readonly #hello: object;
  #helloChanges: object = {};
  readonly #stopped = new AbortController();
  #keys: Curve[];
  readonly #sessions = new Set<Session>();
  #session?: Session;
  #running?: Promise<void>;
  #needed?: () => boolean;
  #followsDrain = false;
  #hadSession = false;
  #started?: (error?: ShardbusError) => void;
  /** Why there is no session, by address. */
  readonly #failures = new Map<Address, ShardbusError>();
  /** What a last host between two nodes has yet to try, once it stops. */
  #lastRound = new Set<Address>();
  readonly #windingDown = new Condition();

  constructor(addresses: string | readonly string[], private readonly options: ConnectOptions,
              hello: { role: string },
              private readonly events: SessionEvents & { refused?(why: ShardbusError): void }) {
    this.#addresses = parseAddresses(addresses);
    if (hello.role === "worker") { // so that workers with one list spread over the nodes
      this.#addresses.push(...this.#addresses.splice(0, randomInt(this.#addresses.length)));
    }
    this.#keys = loadKeys(options.clientKey, options.serverKey);
    this.#hello = {
      ...hello, version: [1, 0], sender: randomInt(1, 2 ** 48), max_batch: 256,
      addresses: new Set(this.#addresses.map(endpointOf)).size,
      cluster: check.text("cluster", options.cluster ?? "", 0, 64),
      name: check.text("name", options.name ?? "", 0, 64),
    };
  }

  /** Resolves at the first handshake. If it rejects, the dialer has stopped. */
  async start(): Promise<void> {
    const timeoutMs = check.duration("timeoutMs", this.options.timeoutMs ?? 5000);
    const first = new Promise<ShardbusError | undefined>((done) => this.#started = done);
    this.#running = this.#run();
    try {
      const error = await within(first, timeoutMs, this.options.signal, () => this.#whyNot());
      if (error) throw error;
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /**
   * Lets the sessions go on, but starts another only if it is `needed`, with these changes to its
   * HELLO. Resolves once every session has ended or is closing, and no other will follow.
   */
  async windDown(needed: () => boolean, changes: object): Promise<void> {
    this.#needed = needed;
    this.#helloChanges = changes;
    this.#windingDown.notify();
    const session = this.#session;
    // A handshake goes on too, because the node sends work as soon as it has the HELLO.
    const isIdle = !session || session.state === "ended" || session.drained;
    if (!isIdle || this.#continues()) await this.#running;
  }

  /** Until the next WELCOME, winding down first offers the worker's types to each address. */
  expectBacklog(): void {
    this.#lastRound = new Set(this.#addresses);
  }

  close(): void {
    this.#stopped.abort();
    // Newest first, or the end of a closing session would send waiting calls to its successor.
    for (const session of [...this.#sessions].reverse()) session.leave(new ClosedError());
  }

  get #seeksBacklog(): boolean {
    return !!this.#needed && this.#lastRound.size > 0;
  }

  #continues(): boolean {
    if (!this.#seeksBacklog && this.#needed?.() === false) this.#stopped.abort();
    return !this.#stopped.signal.aborted;
  }

  #whyNot(): ShardbusError {
    const errors = [...this.#failures.values()];
    const why = errors.map(({ text }) => text).join("; ") || "no answer to the handshake";
    return errors.find(({ code }) => code !== "unreachable") ?? new ShardbusError("unreachable",
      `no node at ${this.#addresses.map(endpointOf).join(", ")} (${why}); is shardbusd running?`);
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopped;
    for (let backoff = 50; this.#continues(); backoff = Math.min(2 * backoff, 1000)) {
      const { opened, drained, retryAfterMs = 0 } = await this.#tryRound();
      if (signal.aborted) return;
      if (opened) backoff = 50;
      if (drained) continue;
      const errors = [...this.#failures.values()];
      const refused = errors.every(({ retry }) => retry === "no");
      if (refused) this.#started?.(this.#whyNot());
      // A node that has stopped may start again.
      this.refusal = refused && errors.length === this.#addresses.length
        && errors.every(({ code }) => code !== "stopped") ? this.#whyNot() : undefined;
      if (this.refusal) this.events.refused?.(this.refusal);
      const pause = Math.max(retryAfterMs, backoff * (0.5 + Math.random() / 2));
      await this.#windingDown.until(() => this.#seeksBacklog, pause, signal).catch(() => undefined);
    }
  }

  /** Ends when a session that has opened is retired, or when every address has failed. */
  async #tryRound(): Promise<Omit<Ending, "error">> {
    let retryAfterMs = 0;
    for (const index of this.#addresses.keys()) {
      const address = await this.#choose(this.#addresses, index, -1); // the drained one stays last
      const counts = this.#seeksBacklog; // a leaving node may reject a HELLO from before the stop
      const ending = await this.#tryAddress(address);
      if (counts && !ending.opened) this.#lastRound.delete(address);
      if (!this.#continues()) break;
      if (!ending.drained) this.#noteFailure(address, ending.error);
      if (ending.opened) { // a whole new round follows, whatever the others answered before
        this.#addresses.push(...this.#addresses.splice(0, index + 1));
        this.#followsDrain = !!ending.drained;
        return this.#addresses.length > 1 ? { ...ending, retryAfterMs: 0 } : ending;
      }
      // The advice of a leaving node says nothing about its successor at that address.
      if (this.#followsDrain && ending.error.code === "not_ready") continue;
      retryAfterMs = Math.max(retryAfterMs, ending.retryAfterMs ?? 0);
    }
    return { opened: false, retryAfterMs };
  }

  /** Returns `list[start]`. After a DRAIN, the first to answer before `end` takes that place. */
  async #choose(list: Address[], start: number, end?: number): Promise<Address> {
    if (this.#followsDrain) {
      const winner = start + await firstToAnswer(list.slice(start, end), this.#stopped.signal);
      list.splice(start, 0, ...list.splice(winner, 1));
    }
    return list[start]!;
  }

  #noteFailure(address: Address, error: ShardbusError): void {
    if (this.#hadSession && this.#failures.get(address)?.message !== error.message) {
      escaping(this.options.warn)(`reconnecting after ${error.message}`);
    }
    this.#failures.set(address, error);
  }

  async #tryAddress(address: Address): Promise<Ending> {
    try {
      const endings = [];
      const records = await resolve(address);
      for (const index of records.keys()) {
        const ending = await this.#tryKeys(await this.#choose(records, index));
        if (ending.opened) return ending;
        endings.push(ending);
      }
      return endings.find(({ error }) => error.code !== "unreachable") ?? endings[0]!;
    } catch (error) {
      const text = `${endpointOf(address)}: ${describe(error)}`;
      return { error: new ShardbusError("unreachable", text), opened: false };
    }
  }

  async #tryEachKey(address: Address): Promise<Ending> {
    let ending!: Ending;
    for (const curve of this.#keys.length ? this.#keys : [undefined]) {
      ending = await this.#trySession(address, curve);
      if (ending.fault !== "unclear") break;
    }
    return ending;
  }

  /** A wrong server key looks like a lost connection or a paused node (lib/wire/SECURITY.md). */
  async #tryKeys(address: Address): Promise<Ending> {
    const keyed = this.#keys.length > 0;
    let clientKey = this.#keys[0]?.curvePublicKey;
    let ending = await this.#tryEachKey(address);
    if (!ending.fault) return ending;
    this.#reloadKeys();
    let mechanism = ending.fault === "auth" ? "" : await mechanismOf(address);
    if (mechanism === "CURVE" && keyed) { // only a round between two answers proves anything
      clientKey = this.#keys[0]?.curvePublicKey;
      ending = await this.#tryEachKey(address);
      if (!ending.fault) return ending;
      mechanism = await mechanismOf(address);
    }
    const reason = ending.fault === "auth" ? `the node does not admit the client key ${clientKey}; `
        + "add it to the access file and reload"
      : mechanism === "CURVE" && keyed ? "serverKey does not have this node's key"
      : mechanism === "CURVE" ? "the node needs clientKey and serverKey"
      : mechanism === "NULL" && keyed ? "the node has no key; leave out clientKey and serverKey"
      : undefined;
    const text = `${endpointOf(address)}: authentication failed: ${reason}`;
    return reason ? { error: new ShardbusError("not_authorised", text), opened: false } : ending;
  }

  /** The node's key may have been rotated. */
  #reloadKeys(): void {
    try {
      this.#keys = loadKeys(this.options.clientKey, this.options.serverKey);
    } catch (error) {
      escaping(this.options.warn)(`keeping the previous keys: ${describe(error)}`);
    }
  }

  #trySession(address: Address, curve: Curve | undefined): Promise<Ending> {
    this.#stopped.signal.throwIfAborted();
    const changes = this.#seeksBacklog ? { stopping: true } : this.#helloChanges;
    const hello = { ...this.#hello, ...changes };
    const session: Session = this.#session = new Session(endpointOf(address), curve, hello, {
      ...this.events,
      opened: () => {
        this.events.opened(session);
        this.#hadSession = true;
        this.#failures.clear();
        this.#lastRound.clear();
        this.refusal = undefined;
        this.#started?.();
      },
    });
    this.#sessions.add(session);
    void session.ended.then(() => this.#sessions.delete(session));
    return session.retired;
  }
}
