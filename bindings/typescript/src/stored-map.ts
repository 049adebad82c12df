// Finds the entries in which a TrackedMap differs from what the node has. Bytes are kept as latin1
// strings, which take far less memory than a Buffer each.

import { Output } from "./output.js";
import { freeze, LOOSE, NOTES, Notes } from "./tracked-map.js";
import type { Gap, Writer } from "./writer.js";

/** Rows are linked because a Map cannot be read from its end. */
interface Row { key: string; item: string; previous?: Row; next?: Row }

function header(kind: "array" | "map", size: number): string {
  const output = new Output();
  output[kind](size);
  return output.since(0).toString("latin1");
}

/** Has the bytes of each entry at one place of a state. It is useless once a call has thrown. */
export class StoredMap {
  readonly #notes = new Notes();
  readonly #rows = new Map<unknown, Row>();
  readonly #keys = new Set<string>();
  #last?: Row;
  #keysAreFixed = true;

  constructor(private gap: Gap, writer: Writer) {
    NOTES.set(gap.map, this.#notes); // any other place that holds it now has to look at it all
    for (const key of gap.map.keys()) this.#take(key, writer);
  }

  follows({ map, form }: Gap): boolean {
    return NOTES.get(map) === this.#notes && form === this.gap.form && this.#keysAreFixed;
  }

  get hasNotes(): boolean {
    return this.#notes.written.size + this.#notes.removed.size > 0;
  }

  /** Goes on with the copy of its map, if there is one. */
  moveTo(copies: ReadonlyMap<object, unknown>): void {
    const map = copies.get(this.gap.map) as Gap["map"] | undefined;
    // The copy of a loose map has other objects as its keys.
    if (!map || !this.follows(this.gap) || LOOSE.has(map)) return;
    NOTES.delete(this.gap.map);
    NOTES.set(map, this.#notes);
    this.gap = { ...this.gap, map };
  }

  whole(): string {
    return header("map", this.#rows.size)
      + Array.from(this.#rows.values(), (row) => row.key + row.item).join("");
  }

  /** Checks and takes what has changed, and returns it as a packed array. */
  changes(writer: Writer): string {
    const { written, removed } = this.#notes;
    const keys = [...written];
    const gone = [...removed].filter((key) => this.#rows.has(key));
    const [size, tail] = [this.#rows.size, this.#tail(gone.length)];
    written.clear();
    removed.clear();
    const moves = gone.map((key) => this.#remove(key));
    let changes: string[] = [];
    for (const key of keys) {
      const list = this.#rows.has(key) ? changes : moves;
      const change = this.#take(key, writer);
      if (change) list.push(change);
    }
    const restored = size === this.#rows.size && tail === this.#tail(gone.length);
    if (!restored || changes.length) changes = changes.concat(moves);
    return header("array", changes.length) + changes.join("");
  }

  #tail(count: number): string {
    let bytes = "";
    for (let row = this.#last; row && count--; row = row.previous) bytes += row.key + row.item;
    return bytes;
  }

  #remove(key: unknown): string {
    const { key: packed, previous, next } = this.#rows.get(key)!;
    if (previous) previous.next = next;
    if (next) next.previous = previous;
    else this.#last = previous;
    this.#rows.delete(key);
    this.#keys.delete(packed);
    return `\x91${packed}`;
  }

  #take(key: unknown, writer: Writer): string | undefined {
    const { map, form, path } = this.gap;
    const row = this.#rows.get(key) ?? this.#add(key, writer);
    const item = writer.part([...path, key], map.get(key), form.item);
    if (!freeze(map.get(key))) this.#notes.written.add(key);
    if (item === row.item) return undefined;
    row.item = item;
    return `\x92${row.key}${item}`;
  }

  #add(key: unknown, writer: Writer): Row {
    const { map, form, path } = this.gap;
    const packed = writer.part([...path, key], key, form.key);
    const hasTwin = typeof key === "bigint"
      ? Number.isSafeInteger(Number(key)) && map.has(Number(key))
      : Number.isSafeInteger(key) && map.has(BigInt(key as number));
    if (hasTwin || this.#keys.has(packed)) writer.part(path, map, form); // which refuses the key
    const row: Row = { key: packed, item: "", previous: this.#last, next: undefined };
    if (this.#last) this.#last.next = row;
    this.#rows.set(key, this.#last = row);
    this.#keys.add(packed);
    this.#keysAreFixed &&= freeze(key);
    return row;
  }
}
