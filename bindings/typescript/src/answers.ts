import type { Session } from "./session.js";
import { encode, type Envelope } from "./wire.js";

const BACKLOG_BYTES = 32 << 20;

/** A worker's replies and errors that wait for credit. The node's open asks bound their number. */
export class Answers {
  readonly #queue = new Set<{ envelope: Envelope; size: number } | (() => void)>();
  #bytes = 0;

  constructor(private readonly session: Session) {
    void session.ended.then(() => this.drain());
  }

  /** While this is true, no handler that would reply may start. */
  get full(): boolean {
    return this.#bytes + this.session.overdrawnBytes > BACKLOG_BYTES;
  }

  get waiting(): boolean {
    return this.#queue.size > 0;
  }

  send(envelope: Envelope): void {
    const { session } = this;
    if (!this.#queue.size && session.spend(envelope, session.state === "ended", true)) return;
    const size = encode(envelope).length;
    this.#queue.add({ envelope, size });
    this.#bytes += size;
  }

  /** Resolves once the answers so far are sent, or the session has ended. */
  sent(): Promise<void> {
    return this.#queue.size ? new Promise((done) => this.#queue.add(done)) : Promise.resolve();
  }

  /** Removes the waiting answers. Their reply ports are valid at any node. */
  takeUnsent(): Envelope[] {
    const unsent: Envelope[] = [];
    for (const item of this.#queue) {
      if (typeof item === "function") item();
      else unsent.push(item.envelope);
    }
    this.#queue.clear();
    this.#bytes = 0;
    return unsent;
  }

  drain(): void {
    const ended = this.session.state === "ended";
    for (const item of this.#queue) {
      if (typeof item === "function") item();
      else if (this.session.spend(item.envelope, ended)) this.#bytes -= item.size;
      else return;
      this.#queue.delete(item);
    }
  }
}
