import { ShardbusError } from "./errors.js";
import { encode } from "./wire.js";

const MAX_BYTES = 256 << 20;

export const Effect = { passivate: 0, set: 1, cancel: 2, save: 3, keep: 4 } as const;
export type EffectBody = [what: number, name: Uint8Array, delayMs: number, periodMs: number,
  method: string, payload: Uint8Array];

export const NOTHING = new Uint8Array();
export const PASSIVATE: EffectBody = [Effect.passivate, NOTHING, 0, 0, "", NOTHING];
/** Has the node replace the object, and keep its timers. */
export const ROLL_BACK: EffectBody =
  [Effect.passivate, Buffer.from("$rollback"), 0, 0, "", NOTHING];
/** Has the node send `$save`, a turn without a handler. */
export const SAVE: EffectBody = [Effect.save, NOTHING, 0, 0, "", NOTHING];
/** Has the node deactivate the entity, where it would otherwise drop it without a turn. */
export const KEEP: EffectBody = [Effect.keep, NOTHING, 0, 0, "", NOTHING];

/** A rejected promise that reports when it is awaited or gets a handler. */
class Rejection extends Promise<never> {
  static override readonly [Symbol.species] = Promise;
  readonly #noticed: () => void;

  constructor(error: unknown, noticed: () => void) {
    super((_, reject) => reject(error));
    this.#noticed = noticed;
    void super.then(undefined, () => undefined); // so that ignoring it does not end the process
  }

  override then<A, B>(done?: ((value: never) => A | PromiseLike<A>) | null,
                      failed?: ((error: unknown) => B | PromiseLike<B>) | null): Promise<A | B> {
    this.#noticed();
    return super.then(done, failed);
  }
}

/** What one turn of a durable entity has done. None of it leaves unless the turn succeeds. */
export class Changes {
  readonly events: Uint8Array[] = [];
  readonly tells: unknown[][] = [];
  readonly reminders: EffectBody[] = [];
  readonly effects: EffectBody[] = [];
  erase = false;
  view?: Uint8Array;
  /** The state before a new entity's first events. It is empty if that could not be saved. */
  initial?: Uint8Array;
  #bytes = 0;
  #ignored?: Set<{ error: unknown }>;

  /** Call this before adding an item, so that the handler gets the error. */
  reserve(bytes: number): void {
    if (this.#bytes + bytes > MAX_BYTES) throw tooLarge(this.#bytes + bytes);
    this.#bytes += bytes + 16;
  }

  /** Unless the handler looks at the result, `checkTells` fails its turn. */
  refuseTell(error: unknown): Promise<never> {
    const refusal = { error };
    (this.#ignored ??= new Set()).add(refusal);
    return new Rejection(error, () => this.#ignored?.delete(refusal));
  }

  /** Throws if the turn would commit without a tell that its handler takes for sent. */
  checkTells(): void {
    if (this.#ignored) for (const { error } of this.#ignored) throw error;
  }

  encode(version: number, state: Uint8Array | null): Uint8Array | null {
    const { events, erase, tells, reminders, view } = this;
    if (!state && !erase && !events.length && !tells.length && !reminders.length && !view) {
      return null;
    }
    const fields = [version, state, events, erase, tells, reminders, []];
    if (this.initial) fields.push(view ?? null, this.initial);
    else if (view) fields.push(view);
    const data = encode(fields);
    if (data.length > MAX_BYTES) throw tooLarge(data.length);
    return data;
  }
}

function tooLarge(bytes: number): ShardbusError {
  return new ShardbusError("too_large", `the state, events and messages of one handler have `
    + `${bytes} bytes, limit ${MAX_BYTES}; split the entity or the work`);
}
