// A constructor may keep a second reference to a part of the state, as in
// `this.items = this.data.items`. A load that assigns `data` leaves `items` with the initial list,
// and what is written there would never be saved.

import { isDeepStrictEqual } from "node:util";
import type { Fields } from "./kinds.js";
import { dataOf } from "./trees.js";

export interface Alias { path: string[]; target: string[]; initial: unknown }

const at = (root: unknown, path: string[]) =>
  path.reduce((value, key) => (value as Fields | undefined)?.[key], root);

function put(root: unknown, path: string[], value: unknown): void {
  Reflect.set(Object(at(root, path.slice(0, -1))) as object, path.at(-1)!, value);
}

/**
 * Returns the fields that `isIntact` does not depend on, and that hold the same object as one that
 * it does. It empties each for a moment, and leaves the `shared` objects alone.
 */
export function findAliases(state: unknown, shared: Set<unknown>,
                            isIntact: () => boolean): Alias[] {
  const places = new Map<unknown, string[][]>([[state, [[]]]]);
  for (const [value, [path]] of places) {
    if (typeof value !== "object" || !value || shared.has(value) || ArrayBuffer.isView(value)
        || Array.isArray(value)) continue;
    for (const [key, item] of dataOf(value)) {
      if (typeof item !== "object" || !item || item === state || shared.has(item)) continue;
      if (!places.has(item)) places.set(item, []);
      places.get(item)!.push([...path!, key]);
    }
  }
  return [...places].filter(([, paths]) => paths.length > 1).flatMap(([initial, paths]) => {
    const unsaved = paths.filter((path) => {
      put(state, path, undefined);
      const intact = isIntact();
      put(state, path, initial);
      return intact;
    });
    const target = paths.find((path) => !unsaved.includes(path));
    return target ? unsaved.map((path) => ({ path, target, initial })) : [];
  });
}

/** Points each alias that `load` has left as it was at the loaded object. */
export function relink(state: unknown, aliases: Alias[]): void {
  for (const { path, target, initial } of aliases) {
    if (isDeepStrictEqual(at(state, path), initial)) put(state, path, at(state, target));
  }
}
