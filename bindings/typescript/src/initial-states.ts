import { Aliases } from "./aliases.js";
import { YEAR_MS } from "./checks.js";
import type { Codec } from "./codec.js";
import { copyOf, differenceOf, partsOf } from "./trees.js";

const isObject = (value: unknown) => typeof value === "object" && value !== null;
const isEmpty = (value: unknown) => value instanceof Date ? !value.getTime()
  : value instanceof Uint8Array ? !value.length : !value || isObject(value);
// Object.freeze does not stop the methods of a Date, Set or Map.
const isMutable = (value: unknown) => isObject(value) && (!Object.isFrozen(value)
  || value instanceof Date || value instanceof Set || value instanceof Map);

/** Two readings of the clock may be equal, so a second initial state would not give it away. */
function isTime(value: unknown): boolean {
  if (value instanceof Date) return value.getTime() !== 0;
  const time = typeof value === "string" ? Date.parse(value)
    : typeof value === "number" || typeof value === "bigint" ? Number(value) : NaN;
  return [time, time * 1000].some((ms) => Math.abs(ms - Date.now()) < 2 * YEAR_MS);
}

/**
 * Makes the initial states of one durable type, so that no two entities share stored data. It
 * learns how `state` behaves from a specimen, which no entity gets.
 */
export class InitialStates {
  readonly aliases: Aliases;
  #specimen?: { value: unknown };
  #shared = new Set<unknown>();
  #allEmpty = true;
  #varies = false;

  /** `code` has the tables of the functions that use the state. */
  constructor(private readonly codec: Codec, private readonly code: object[]) {
    this.aliases = new Aliases(codec);
  }

  make(): unknown {
    const state = this.#unshared(this.#specimen ? this.codec.newState() : this.#makeFirst());
    this.aliases.adopt(state);
    return state;
  }

  #makeFirst(): unknown {
    const [specimen, state] = [this.codec.newState(), this.codec.newState()];
    const parts = partsOf(state);
    this.#specimen = { value: specimen };
    this.#shared = new Set([...partsOf(specimen)].filter((p) => isMutable(p) && parts.has(p)));
    if (!this.codec.isPlain) this.aliases.learn(specimen, state, this.code);
    return state;
  }

  /** Takes the result of `load` or an upgrade, which may have built on an initial state. */
  adopt(loaded: unknown): unknown {
    this.aliases.adopt(loaded);
    return this.codec.isPlain ? this.#unshared(loaded) : loaded;
  }

  /** Whether events alone may not recover an entity that starts with this state. */
  needsSnapshot(state: unknown, hasSnapshots: boolean): boolean {
    if (this.#varies || hasSnapshots && !this.#allEmpty) return true;
    const image = this.#imageOf(state);
    if (!image) return false;
    const parts = [...partsOf(image.value)];
    this.#allEmpty &&= parts.every(isEmpty);
    this.#varies = parts.some(isTime)
      || !!differenceOf(image, this.#imageOf(this.#specimen?.value));
    return this.#varies || hasSnapshots && !this.#allEmpty;
  }

  #imageOf(state: unknown): { value: unknown } | undefined {
    try {
      return { value: copyOf(this.codec.imageOf(state)) };
    } catch {
      return undefined; // an initial state need not be storable
    }
  }

  /** What a loaded state shares as well, such as a logger, is shared on purpose. */
  #unshared(state: unknown): unknown {
    const count = (value: unknown) => [...partsOf(value)].filter((p) => this.#shared.has(p)).length;
    const before = this.#shared.size && count(state);
    if (!before) return state;
    try {
      const { codec } = this;
      const copy = codec.isPlain ? copyOf(state) : codec.fromImage(codec.imageOf(state));
      return count(copy) < before ? copy : state;
    } catch {
      return state; // without a stored form, nothing tells data from what is shared on purpose
    }
  }
}
