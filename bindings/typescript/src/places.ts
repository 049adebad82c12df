// The references within a state object, including those that only it can reach.

import { hiddenOf } from "./hidden.js";
import { dataOf } from "./trees.js";

const MAX_OBJECTS = 1024;

/** The steps from the state: names of fields, and the keys of `hiddenOf`. */
export type Place = string[];

export const isObject = (value: unknown): value is object => typeof value === "object" && !!value;
export const nameOf = (place: Place) => ["state", ...place].join(".");

export function at(root: unknown, place: Place): unknown {
  return place.reduce<unknown>((owner, key) => !isObject(owner) ? undefined
    : key in owner ? Reflect.get(owner, key) : hiddenOf(owner).get(key), root);
}

/** Returns false if the place cannot be assigned from outside. */
export function put(root: unknown, place: Place, value: unknown): boolean {
  const [owner, key] = [at(root, place.slice(0, -1)), place.at(-1)!];
  return isObject(owner) && key in owner && Reflect.set(owner, key, value);
}

/** Returns each object of `state` that its `twin` does not share, with the places that hold it. */
export function placesOf(state: unknown, twin: unknown): Map<object, Place[]> {
  const places = new Map<object, Place[]>(isObject(state) ? [[state, [[]]]] : []);
  const twins = new Map([[state, twin]]);
  const fieldsOf = (value: unknown) => new Map(
    !isObject(value) || Array.isArray(value) || ArrayBuffer.isView(value) ? []
      : [...dataOf(value), ...hiddenOf(value)]);
  for (const [owner, [place]] of places) {
    if (places.size > MAX_OBJECTS) break;
    const others = fieldsOf(twins.get(owner));
    for (const [key, item] of fieldsOf(owner)) {
      if (!isObject(item) || item === state || item === others.get(key)) continue;
      places.set(item, [...places.get(item) ?? [], [...place!, key]]);
      twins.set(item, others.get(key));
    }
  }
  return places;
}
