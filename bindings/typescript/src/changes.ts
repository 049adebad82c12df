import { encode } from "@msgpack/msgpack";
import { ShardbusError } from "./errors.js";

const MAX_BYTES = 256 << 20;

export const Effect = { passivate: 0, set: 1, cancel: 2 } as const;
export type EffectBody = [what: number, name: Uint8Array, delayMs: number, periodMs: number,
  method: string, payload: Uint8Array];

/** What one turn of a durable entity has done. None of it leaves unless the turn succeeds. */
export class Changes {
  readonly events: Uint8Array[] = [];
  readonly tells: unknown[][] = [];
  readonly reminders: EffectBody[] = [];
  readonly effects: EffectBody[] = [];
  erase = false;
  #bytes = 0;

  /** Call this before adding an item, so that the handler gets the error. */
  reserve(bytes: number): void {
    if (this.#bytes + bytes > MAX_BYTES) throw tooLarge(this.#bytes + bytes);
    this.#bytes += bytes + 16;
  }

  encode(version: number, state: Uint8Array | null): Uint8Array | null {
    const { events, erase, tells, reminders } = this;
    if (!state && !erase && !events.length && !tells.length && !reminders.length) return null;
    const data = encode([version, state, events, erase, tells, reminders, []],
      { ignoreUndefined: true, initialBufferSize: 256 });
    if (data.length > MAX_BYTES) throw tooLarge(data.length);
    return data;
  }
}

function tooLarge(bytes: number): ShardbusError {
  return new ShardbusError("too_large", `the state, events and messages of one handler have `
    + `${bytes} bytes, limit ${MAX_BYTES}; split the entity or the work`);
}
