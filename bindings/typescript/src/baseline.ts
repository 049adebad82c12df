import type { Codec } from "./codec.js";
import { kindOf } from "./kinds.js";
import { copyOf, differenceOf, overwrite, revert } from "./trees.js";

const MAX_EVENTS = 256;
const MAX_EVENT_BYTES = 1 << 20;

/** A state that cannot be saved, or not twice alike, cannot be compared. */
export type Verdict = "equal" | "unknown" | { field: string };

/**
 * What a state should be: a copy from one moment, and the events since. Those are applied only when
 * somebody asks, so a write costs the same for any size of state. No method throws.
 */
export class Baseline {
  #image?: { value: unknown };
  #replica?: { value: unknown }; // takes the place of #image, as an object that apply accepts
  #events: string[] = []; // latin1 takes far less memory than a Buffer each
  #bytes = 0;
  #own: unknown[] = [];

  /** With `copies`, a repair keeps every object in its place, and no event may be added. */
  constructor(private readonly codec: Codec, state: unknown,
              private readonly copies?: Map<object, unknown>) {
    try {
      this.#image = { value: codec.isPlain ? copyOf(state, copies) : codec.imageOf(state) };
      this.#own = kindOf(state) === "record" ? Object.values(state as object) : [];
      this.#own.push(state);
    } catch {
      // Every verdict is "unknown".
    }
  }

  add(event: Uint8Array): void {
    if (!this.#image && !this.#replica) return;
    this.#events.push(Buffer.from(event).toString("latin1"));
    this.#bytes += event.length;
    if (this.#events.length > MAX_EVENTS || this.#bytes > MAX_EVENT_BYTES) this.expected();
  }

  /** Returns the state that a recovery would give, if that is known. */
  expected(): { value: unknown } | undefined {
    const { codec } = this;
    const [image, events] = [this.#image, this.#events];
    [this.#image, this.#events, this.#bytes] = [undefined, [], 0];
    try {
      if (image) this.#replica = { value: codec.fromImage(image.value) };
      for (const event of events) {
        this.#replica!.value = codec.replay(this.#replica!.value, Buffer.from(event, "latin1"));
      }
    } catch {
      this.#replica = undefined;
    }
    return this.#replica;
  }

  compare(state: unknown): Verdict {
    const { codec } = this;
    try {
      if (this.#image && !this.#events.length
          && !differenceOf(this.#image.value, codec.imageOf(state))) return "equal";
      const replica = this.expected();
      if (!replica) return "unknown";
      const wanted = codec.imageOf(replica.value);
      const path = differenceOf(wanted, codec.imageOf(state));
      if (!path) return "equal";
      const field = codec.fieldAt(path);
      const excused = codec.lostByLoad(state) === field
        || differenceOf(wanted, codec.imageOf(replica.value));
      return excused ? "unknown" : { field };
    } catch {
      return "unknown";
    }
  }

  /**
   * Returns the state as it should be, if it is plain data. The state and its fields are repaired
   * in place, because a running handler may hold them. Any other object may not be the entity's.
   */
  repair(state: unknown): { value: unknown } | undefined {
    const replica = this.codec.isPlain ? this.expected() : undefined;
    try {
      if (replica && this.copies) {
        revert(this.copies);
        state = this.#own.at(-1);
      }
      const value = replica && overwrite(state, replica.value, this.#own);
      return replica && !differenceOf(value, replica.value) ? { value } : undefined;
    } catch {
      return undefined;
    }
  }
}
