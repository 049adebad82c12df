import type { Activation } from "./activation.js";
import { MAX_QUEUED, MAX_QUEUED_BYTES } from "./calls.js";
import { SAVE } from "./changes.js";
import { ShardbusError } from "./errors.js";
import { Condition } from "./waiting.js";

/**
 * The messages of tasks that may show a change which no turn has reported yet. They leave in order
 * after that report, and from there the node holds them until the commit.
 */
export class HeldMessages {
  readonly #queue: { bytes: number; send: () => void }[] = [];
  readonly #changed = new Condition();
  #bytes = 0;
  #asked = false;
  #saved = 0; // so many are covered by the next report

  constructor(private readonly activation: Activation) {}

  get size(): number {
    return this.#queue.length;
  }

  /**
   * Calls `send` after the report, or once the activation has been rolled back. Resolves then, at
   * the timeout, or when a handler is suspended: it holds up the save and may be awaiting the task.
   */
  async add(bytes: number, send: () => void, timeoutMs: number,
            signal?: AbortSignal): Promise<void> {
    if (this.size >= MAX_QUEUED || this.#bytes >= MAX_QUEUED_BYTES) {
      throw new ShardbusError("overloaded", `${this.size} messages await a commit; send fewer`);
    }
    let sent = false;
    this.#bytes += bytes;
    this.#queue.push({ bytes, send: () => (sent = true, send()) });
    if (!this.activation.reporting) this.#askForSave();
    await this.#changed.until(() => sent || this.activation.suspended, timeoutMs, signal);
  }

  turnStarted(): void {
    if (this.size) setImmediate(() => this.#changed.notify());
  }

  stateSaved(): void {
    this.#saved = this.size;
  }

  /** Call this after a report. With `all`, no further save is needed or possible. */
  release(all: boolean): void {
    const released = this.#queue.splice(0, all ? this.size : this.#saved);
    this.#saved = 0;
    this.#asked &&= !released.length;
    for (const { bytes, send } of released) {
      this.#bytes -= bytes;
      send();
    }
    this.#changed.notify();
    if (this.size) this.#askForSave();
  }

  #askForSave(): void {
    // An interrupted entity is saved when it stops, and the request would start it again.
    if (!this.#asked && !this.activation.interrupted) this.activation.effect(SAVE);
    this.#asked = true;
  }
}
