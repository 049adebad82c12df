// A constructor may keep a second reference to a part of the state, as in
// `this.items = this.data.items`. A load that assigns `data` leaves `items` with the initial list.
// That is right for defaults, which nobody changes, but what is written there would never be saved.

import { inspect } from "node:util";
import { isWrittenInPlace, sourcesOf } from "./alias-use.js";
import type { Codec } from "./codec.js";
import { kindOf } from "./kinds.js";
import { at, isObject, nameOf, type Place, placesOf, put } from "./places.js";
import { dataOf, differenceOf, refill } from "./trees.js";

interface Alias { place: Place; stored: Place; follows: boolean }
interface Watched { alias: Alias; object: object; content: string; apart: boolean }

const contentOf = (value: unknown) => inspect(value,
  { depth: null, maxArrayLength: null, maxStringLength: null, customInspect: false });

/** During `body`, every use of the object fails or gives another result. */
function without<Result>(value: object, body: () => Result): Result {
  const [fields, prototype] = [dataOf(value), Reflect.getPrototypeOf(value)];
  const { proxy, revoke } = Proxy.revocable({}, {});
  try {
    for (const [key] of [...fields, ["0"]]) Reflect.set(value, key, Symbol());
    Reflect.setPrototypeOf(value, proxy);
    revoke();
    return body();
  } finally { // it may be a resource that is still at work
    Reflect.setPrototypeOf(value, prototype);
    Reflect.deleteProperty(value, "0");
    for (const [key, item] of fields) Reflect.set(value, key, item);
  }
}

/**
 * The second references of one type that its `load` separates from the stored state. One follows
 * a load only if the type is known to change it in place. No write to any other is acknowledged.
 */
export class Aliases {
  #all: Alias[] = [];
  readonly #watched = new WeakMap<object, Watched[]>();

  constructor(private readonly codec: Codec) {}

  /** Takes two initial states, and the tables of the functions that use such a state. */
  learn(specimen: unknown, twin: unknown, code: object[]): void {
    const places = placesOf(specimen, twin);
    const load = () => this.codec.fromImage(this.codec.imageOf(specimen));
    this.#all = [...places.values()].filter((group) => group.length > 1).flatMap((group) => {
      const apart = this.#separated(load, group);
      const unsaved = apart.filter((place) => this.#isUnsaved(load, place));
      const stored = apart.find((place) => !unsaved.includes(place));
      return !stored ? [] : unsaved.map((place) => ({ place, stored,
        follows: isWrittenInPlace(sourcesOf([...code, ...places.keys()]), place, stored) }));
    });
  }

  /** Takes a new or loaded state. */
  adopt(state: unknown): void {
    if (!this.#all.length || !isObject(state)) return;
    this.#watched.set(state, this.#all.flatMap((alias) => {
      const [object, stored] = [at(state, alias.place), at(state, alias.stored)];
      if (!isObject(object)) return [];
      const apart = object !== stored;
      if (alias.follows && (!apart || put(state, alias.place, stored))) return [];
      const fits = kindOf(object) === kindOf(stored)
        && ["record", "list", "set", "map"].includes(kindOf(object));
      if (alias.follows && fits && put(state, alias.stored, object)) {
        refill(object, stored as object);
        return [];
      }
      return [{ alias, object, content: contentOf(object), apart }];
    }));
  }

  /** Throws if the state has a change that `save` does not see. */
  check(state: unknown): void {
    if (!this.#all.length) return;
    for (const { alias, object, content, apart } of this.#watched.get(state as object) ?? []) {
      if (alias.follows && !apart || contentOf(object) === content) continue;
      alias.follows = true;
      if (object === at(state, alias.stored) || !apart) continue;
      throw new TypeError(`${nameOf(alias.place)} was changed, but it is no longer the same object `
        + `as ${nameOf(alias.stored)}, so the change would be lost; have load assign both`);
    }
  }

  /** Returns the places that have an entity's own object after a load, unless it is still one. */
  #separated(load: () => unknown, group: Place[]): Place[] {
    try {
      const [state, twin] = [load(), load()];
      const own = group.filter(
        (place) => isObject(at(state, place)) && at(state, place) !== at(twin, place));
      return new Set(own.map((place) => at(state, place))).size > 1 ? own : [];
    } catch {
      return []; // an initial state need not be storable
    }
  }

  #isUnsaved(load: () => unknown, place: Place): boolean {
    try {
      const state = load();
      const [object, image] = [at(state, place) as object, this.codec.imageOf(state)];
      return !differenceOf(image, without(object, () => this.codec.imageOf(state)));
    } catch {
      return false;
    }
  }
}
