import type { Session } from "./session.js";
import type { Report, Turn } from "./turn.js";
import { Kind } from "./wire.js";

const MAX_BYTES = 32 << 10;
const ENTRY_BYTES = 24; // at most, without its data

const microseconds = (ms: number) => Math.ceil(ms * 1000);

/**
 * Gathers the reports of turns into one envelope, at the end of the frame that is being filled.
 * Only the answers of later turns overtake a report.
 */
export class Reports {
  readonly #hasSlots: boolean;
  readonly #maxBytes: number;
  #ended: unknown[] = [];
  #released: unknown[] = [];
  #bytes = 0;

  constructor(private readonly session: Session) {
    this.#hasSlots = !!session.welcome.features?.includes("slots");
    this.#maxBytes = Math.min(MAX_BYTES, session.payloadLimit);
    session.connection.writeGathered = () => this.#write();
  }

  add({ number, request }: Pick<Turn, "number" | "request">, report: Report, ms: number): void {
    this.#reserve(ENTRY_BYTES + (report[1]?.length ?? 0));
    this.#ended.push(this.#hasSlots && request.kind === "invoke"
      ? [number, report[0], report[1], microseconds(ms)] : [number, report[0], report[1]]);
    this.flushSoon();
  }

  /** The caller flushes, so that many handlers that begin to wait share a frame. */
  release(turn: Turn, ms: number): void {
    const isNews = this.#hasSlots && !turn.released && turn.request.kind !== "deactivate";
    turn.released = true;
    if (!isNews) return;
    this.#reserve(ENTRY_BYTES);
    this.#released.push([turn.number, microseconds(ms)]);
  }

  flush(): void {
    this.session.connection.flush();
  }

  flushSoon(): void {
    if (this.#bytes) this.session.connection.flushSoon();
  }

  #reserve(bytes: number): void {
    if (this.#bytes + bytes > this.#maxBytes) this.#write();
    this.#bytes += bytes;
  }

  #write(): void {
    if (!this.#bytes) return;
    const body = this.#released.length ? [this.#ended, this.#released] : [this.#ended];
    [this.#ended, this.#released, this.#bytes] = [[], [], 0];
    this.session.send(Kind.completed, ...body);
  }
}
