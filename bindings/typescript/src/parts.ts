import { DAY_MS } from "./checks.js";
import type { Session } from "./session.js";
import { Condition } from "./waiting.js";
import { Kind } from "./wire.js";

const INLINE_BYTES = 4096;
const PART_BYTES = 128 << 10;
const WINDOW_BYTES = 1 << 20; // a PING waits behind at most this much

/** The data of a turn that travels in parts (lib/wire/TRANSFER.md). */
export class Parts {
  readonly #incoming = new Map<number, Uint8Array[]>();
  readonly #changed = new Condition();
  #outgoing: Promise<unknown> = Promise.resolve();
  #received = 0;
  #sent = 0;
  #acknowledged = 0;

  constructor(private readonly session: Session) {
    void session.ended.then(() => this.acknowledged(Infinity));
  }

  add(turn: number, part: Uint8Array): void {
    if (!part.length) { // the node has withdrawn the turn
      this.#incoming.delete(turn);
      return;
    }
    const parts = this.#incoming.get(turn) ?? [];
    parts.push(part);
    this.#incoming.set(turn, parts);
    this.session.send(Kind.partAck, this.#received += part.length);
  }

  /** Returns the turn's parts followed by its own data. */
  complete(turn: number, rest: Uint8Array | null): Uint8Array | null {
    const parts = this.#incoming.get(turn);
    this.#incoming.delete(turn);
    return parts ? Buffer.concat(rest ? [...parts, rest] : parts) : rest;
  }

  acknowledged(total: number): void {
    this.#acknowledged = Math.max(this.#acknowledged, total);
    this.#changed.notify();
  }

  /** Sends what does not fit a report, at once: durable changes must keep their place. */
  sendExcess(turn: number, data: Uint8Array): Uint8Array {
    const limit = this.session.payloadLimit;
    for (; data.length > limit; data = data.subarray(limit)) {
      this.#send(turn, data.subarray(0, limit));
    }
    return data;
  }

  /** Sends a large state as the window allows, behind earlier ones. Resolves to the rest. */
  async sendState(turn: number, state: Uint8Array): Promise<Uint8Array> {
    if (state.length <= INLINE_BYTES) return state;
    await (this.#outgoing = this.#outgoing.then(async () => {
      for (let start = 0; start < state.length; start += PART_BYTES) {
        await this.#changed.until(() => this.#sent - this.#acknowledged < WINDOW_BYTES, DAY_MS);
        this.#send(turn, state.subarray(start, start + PART_BYTES));
      }
    }));
    return new Uint8Array();
  }

  #send(turn: number, part: Uint8Array): void {
    this.#sent += part.length;
    this.session.send(Kind.part, turn, part);
  }
}
