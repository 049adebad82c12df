import { type Calls, MAX_QUEUED, MAX_QUEUED_BYTES, type Message } from "./calls.js";
import { DAY_MS } from "./checks.js";
import { packPayload } from "./entity-ref.js";
import { ShardbusError } from "./errors.js";
import type { Session } from "./session.js";
import { Condition, within } from "./waiting.js";

const OVERFLOW = 4;
const SHARES = 2 ** 30; // of the credit that asks may hold
// With the calls feature, a node excuses 16 windows of long asks. Asks get half of this number.
const LONG_ASK_WINDOWS = 30;

export type Notice = [type: string, id: Uint8Array | null, level: number];

interface Origin {
  readonly interrupted: boolean;
}

/**
 * Holds back the calls of a worker's entities where sending them would harm others: tells to an
 * overflowing entity (lib/wire/PRESSURE.md), and asks that would leave no credit for replies.
 */
export class Sender {
  readonly #tellsChanged = new Condition();
  readonly #unsentTells = new Map<Origin, number>();
  readonly #heldTells = new Map<Origin, Set<Message>>();
  readonly #levels: { held: number; queue: Set<{ share: number; admit(): void }> }[] = [];
  #overflowing: Notice[] = [];
  #held = 0;
  #waiting = 0;
  #waitingBytes = 0;

  constructor(private readonly session: Session, private readonly calls: Calls) {}

  pressure(notices: Notice[]): void {
    this.#overflowing = notices.filter(([, , level]) => level >= OVERFLOW);
    this.wake();
  }

  /** Call this when an origin is interrupted or the session ends. */
  wake(): void {
    this.#tellsChanged.notify();
  }

  /**
   * A node renews credit only while open asks hold at most half of it. Each `depth` of a call chain
   * gets half of what the others leave, so that callers cannot starve the asks that they wait for.
   */
  async ask(message: Message, depth: number, timeoutMs: number,
            signal?: AbortSignal): Promise<Uint8Array | undefined> {
    const [envelopes, bytes] = this.session.welcome.credit;
    const window = 2 * SHARES / (this.session.hasCalls ? LONG_ASK_WINDOWS : 1);
    const share = Math.ceil(window * Math.max(1 / envelopes, message.payload.length / bytes));
    const level = this.#levels[depth] ??= { held: 0, queue: new Set() };
    const deadline = performance.now() + timeoutMs;
    let reply: Promise<Uint8Array | undefined> | undefined;
    let wake: (() => void) | undefined;
    const ticket = { share, admit: () => { // it sends at once, or a later ask could overtake
      const left = Math.ceil(deadline - performance.now());
      if (left > 0) reply = this.#submit(message, true, Math.min(left, timeoutMs), signal);
      if (wake) reply?.catch(() => undefined); // awaited below
      wake?.();
    } };
    level.queue.add(ticket);
    this.#admitAsks();
    if (message.origin) message.origin.openAsks++;
    try {
      if (level.queue.has(ticket)) {
        const admitted = new Promise<void>((done) => wake = done);
        await this.#bounded(message, () => within(admitted, timeoutMs, signal, () => undefined));
      }
      if (!reply) {
        const limit = Math.ceil(level.held / share); // for asks of this size and depth
        throw new ShardbusError("expired", "not sent in time because this worker is at its "
          + `limit of ${limit} open asks; raise the timeout or the node's client_credit`);
      }
      return await reply;
    } finally {
      if (message.origin) message.origin.openAsks--;
      if (!level.queue.delete(ticket)) {
        level.held -= share;
        this.#held -= share;
      }
      this.#admitAsks();
    }
  }

  /** An interrupted origin does not wait, since its shard's move would wait with it. */
  async tell(origin: Origin, message: Message, timeoutMs: number,
             signal?: AbortSignal): Promise<void> {
    this.#unsentTells.set(origin, (this.#unsentTells.get(origin) ?? 0) + 1);
    try {
      if (this.#heldTells.has(origin) || this.#overflows(message)) {
        await this.#bounded(message, () => this.#holdTell(origin, message, timeoutMs, signal));
      } else {
        await this.#submit(message, false, timeoutMs, signal);
      }
    } finally {
      const unsent = (this.#unsentTells.get(origin) ?? 1) - 1;
      if (unsent) this.#unsentTells.set(origin, unsent);
      else if (this.#unsentTells.delete(origin)) this.wake();
    }
  }

  /** Resolves once each tell of the origin is sent or has failed. */
  async tellsSent(origin: Origin): Promise<void> {
    await this.#tellsChanged.until(() => !this.#unsentTells.has(origin), DAY_MS);
  }

  /** Lets a testing node know when it has all tells (lib/wire/TESTING.md). */
  confirmTells(flush: unknown): void {
    const message = { type: "$node", id: new Uint8Array(), method: "test_flushed",
      payload: packPayload(flush), headers: null };
    this.#tellsChanged.until(() => !this.#unsentTells.size, DAY_MS)
      .then(() => this.#submit(message, true, DAY_MS))
      .catch(() => undefined); // the session has ended, so the node no longer waits
  }

  #admitAsks(): void {
    this.#levels.forEach((level) => {
      for (const ticket of level.queue) {
        if (level.held && level.held + ticket.share > SHARES - this.#held) break;
        level.queue.delete(ticket);
        level.held += ticket.share;
        this.#held += ticket.share;
        ticket.admit();
      }
    });
  }

  async #holdTell(origin: Origin, message: Message, timeoutMs: number,
                  signal?: AbortSignal): Promise<void> {
    const held = this.#heldTells.get(origin) ?? new Set();
    this.#heldTells.set(origin, held.add(message));
    const release = () => held.delete(message) && !held.size && this.#heldTells.delete(origin);
    let sent: Promise<unknown> | undefined;
    try {
      await this.#tellsChanged.until(() => {
        if (held.values().next().value !== message
            || this.#overflows(message) && !origin.interrupted) return false;
        release();
        sent = this.#submit(message, false, timeoutMs, signal); // now, to keep the order
        sent.catch(() => undefined); // awaited below
        return true;
      }, timeoutMs, signal);
    } finally {
      release();
      if (!sent) this.wake();
    }
    if (!sent) throw new ShardbusError("overloaded", `a ${message.type} is behind; tell it later`);
    await sent;
  }

  #overflows({ type, id }: Message): boolean {
    return !this.session.drained && this.#overflowing.some(
      (notice) => notice[0] === type && (!notice[1] || Buffer.compare(notice[1], id) === 0));
  }

  /** Throws at once, so that a refused call has left its queue before it could be sent. */
  #bounded(message: Message, wait: () => Promise<unknown>): Promise<unknown> {
    if (this.#waiting >= MAX_QUEUED || this.#waitingBytes >= MAX_QUEUED_BYTES) {
      throw new ShardbusError("overloaded", `${this.#waiting} calls are waiting; await some first`);
    }
    this.#waiting++;
    this.#waitingBytes += message.payload.length;
    return wait().finally(() => {
      this.#waiting--;
      this.#waitingBytes -= message.payload.length;
    });
  }

  /** After a lost session, other instances of its entities may be running already. */
  #submit(...call: Parameters<Calls["submit"]>): ReturnType<Calls["submit"]> {
    return this.session.state === "open" || this.session.drained ? this.calls.submit(...call)
      : Promise.reject(new ShardbusError("stale_owner", "the worker has lost its session"));
  }
}
