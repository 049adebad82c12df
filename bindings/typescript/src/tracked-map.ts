// A Map that knows which of its entries have changed (lib/docs/state/large-states.md).

/** What has happened to a map since it was last saved. */
export class Notes {
  /** New keys are in the order of the map. */
  readonly written = new Set<unknown>();
  readonly removed = new Set<unknown>();
}

/** Without notes, the next save looks at every entry. */
export const NOTES = new WeakMap<object, Notes>();
/** The dates, sets and maps whose only own properties are those that `freeze` gave them. */
export const GUARDED = new WeakSet<object>();
/** The maps that have had an entry which could not be frozen. */
export const LOOSE = new WeakSet<object>();
/** The keys that were set or deleted since a map was equal to the other one of its `pair`. */
export const EDITS = new WeakMap<object, { pair: object; edits: [key: unknown, set: boolean][] }>();
const MAX_EDITS = 1024;

function noteEdit(map: object, key: unknown, set: boolean): void {
  if ((EDITS.get(map)?.edits.push([key, set]) ?? 0) > MAX_EDITS) EDITS.delete(map);
}

/**
 * A `Map` of which a state writes only the changed entries. Its keys and values are frozen, so
 * change an entry by setting a new value.
 */
export class TrackedMap<Key, Item> extends Map<Key, Readonly<Item>> {
  /** Makes the type checker refuse an ordinary Map in its place, which would be written whole. */
  declare private readonly tracked: never;

  override set(key: Key, item: Readonly<Item>): this {
    const keyIsFixed = freeze(key);
    if (!freeze(item) || !keyIsFixed) LOOSE.add(this);
    NOTES.get(this)?.written.add(key);
    noteEdit(this, key, true);
    return super.set(key, item);
  }

  override delete(key: Key): boolean {
    if (!super.delete(key)) return false;
    noteEdit(this, key, false);
    const notes = NOTES.get(this);
    notes?.written.delete(key);
    // A map that has left its state is never saved, so its notes need a limit.
    if (notes && notes.removed.add(key).size > this.size + 64) NOTES.delete(this);
    return true;
  }

  override clear(): void {
    NOTES.delete(this);
    EDITS.delete(this);
    super.clear();
  }

  // The inherited versions of these two would not call `set`.
  override getOrInsert(key: Key, item: Readonly<Item>): Readonly<Item> {
    return this.getOrInsertComputed(key, () => item);
  }

  override getOrInsertComputed(key: Key, make: (key: Key) => Readonly<Item>): Readonly<Item> {
    if (!this.has(key)) this.set(key, make(key));
    return this.get(key)!;
  }
}

function refuse(this: object): never {
  throw new TypeError(`this ${this.constructor.name} is part of an entry of a shardbus.Map, so it `
    + "is frozen; set the entry to a changed copy");
}

// Object.freeze does not stop the methods of these classes.
const GUARDS = new Map<unknown, PropertyDescriptorMap>([Date, Set, Map, TrackedMap].map(
  ({ prototype }) => [prototype, Object.fromEntries(Object.getOwnPropertyNames(prototype)
    .filter((name) => /^(set|add|delete|clear|getOrInsert)/.test(name))
    .map((name) => [name, { value: refuse }]))]));

/** Freezes at every depth. Returns false if a part can still change, as bytes always can. */
export function freeze(value: unknown, seen?: Set<unknown>): boolean {
  if (typeof value !== "object" || !value || seen?.has(value)) return true;
  const prototype: unknown = Object.getPrototypeOf(value);
  const guards = GUARDS.get(prototype);
  let fixed = true;
  if (!guards) {
    if (prototype && prototype !== Object.prototype && prototype !== Array.prototype) return false;
  } else if (!GUARDED.has(value)) {
    fixed = Object.isExtensible(value) && !Reflect.ownKeys(value).length;
    if (fixed) GUARDED.add(Object.defineProperties(value, guards));
  }
  const parts: Iterable<unknown> = value instanceof Map || value instanceof Set ? value
    : Object.values(value);
  Object.freeze(value);
  for (const part of parts) {
    if (typeof part === "object") fixed = freeze(part, (seen ??= new Set()).add(value)) && fixed;
  }
  return fixed;
}
