// Packs a state that has TrackedMaps, whole or as a patch (lib/wire/DURABLE.md).

import { kindOf } from "./kinds.js";
import { Output } from "./output.js";
import type { Rules } from "./rules.js";
import { isSigned, sign } from "./signature.js";
import { StoredMap } from "./stored-map.js";
import { EDIT, Writer } from "./writer.js";

const NO_CHANGES = "\x90";
const PATCH = Buffer.from("\x94\xa6$patch\x01", "latin1");

/** Without `changes`, the map has to be written whole. */
interface Place { offset: number; stored: StoredMap; changes?: string }

function editOf(changes: string): string {
  const head = Buffer.of(0xc9, 0, 0, 0, 0, EDIT);
  head.writeUInt32BE(changes.length, 1);
  return head.toString("latin1") + changes;
}

/** Follows one entity's state, at the cost of its changed entries and its other fields. */
export class Patcher {
  #places = new Map<string, Place>();
  #rest = ""; // the state without its maps
  #inStep = false; // the node has the state that these two describe
  #signed: boolean; // it stays so, because the signature is in a key and the node compares keys
  #signedKey?: string;
  #patchable = false;

  /** `loaded` is the stored state, if it has the type's version. */
  constructor(private readonly rules: Rules, private loaded?: Uint8Array) {
    this.#signed = !!loaded && isSigned(Buffer.from(loaded.subarray(0, 8)))
      && loaded[0] !== 0xdf; // a large map has this header anyway
  }

  /** Returns whether the state has changed. Unless `report` follows, the next report is whole. */
  follow(state: unknown): boolean {
    const [inStep, before] = [this.#inStep, this.#places];
    let previous = this.loaded;
    [this.#inStep, this.loaded] = [false, undefined];
    const writer = new Writer(this.rules, false);
    const { rest, gaps } = writer.outline(state);
    const named = new Map(gaps.map((gap) => [JSON.stringify(gap.path), gap]));
    // An ordinary Map may have changed places with an equal TrackedMap.
    if (inStep && [...named.keys()].join() !== [...before.keys()].join()) {
      previous = this.#fill(false);
    }
    let changed = !inStep || rest !== this.#rest;
    this.#places = new Map();
    for (const [name, gap] of named) {
      const old = inStep ? before.get(name)?.stored : undefined;
      const stored = old?.follows(gap) ? old : new StoredMap(gap, writer);
      const changes = stored === old ? stored.changes(writer)
        : old && old.whole() === stored.whole() ? NO_CHANGES : undefined;
      changed ||= changes !== NO_CHANGES;
      this.#places.set(name, { offset: gap.offset, stored, changes });
    }
    if (writer.loss) throw writer.loss;
    this.#signed = writer.marked || this.#signed && (!rest || kindOf(state) === "record");
    const signedKey = this.#signed && gaps.length ? Object.keys(state as object)[0] : undefined;
    // A state that is a map has no field name to bear the signature, so it then stays whole.
    this.#patchable = inStep && !writer.wroteEdit && signedKey === this.#signedKey
      && !(this.#signed && !rest);
    [this.#rest, this.#signedKey] = [rest, signedKey];
    if (previous) changed = !this.#fill(false).equals(previous);
    this.#inStep = !changed;
    return changed;
  }

  /** Unlike `follow`, this changes nothing, and an entry that was set counts even if equal. */
  mayDiffer(state: unknown): boolean {
    const { rest, gaps } = new Writer(this.rules).outline(state);
    return !this.#inStep || rest !== this.#rest || gaps.some((gap) => {
      const stored = this.#places.get(JSON.stringify(gap.path))?.stored;
      return !stored?.follows(gap) || stored.hasNotes;
    });
  }

  moveTo(copies: ReadonlyMap<object, unknown>): void {
    for (const { stored } of this.#places.values()) stored.moveTo(copies);
  }

  /** Returns the state that `follow` found, and takes it for stored. */
  report(mayPatch: boolean): { data: Uint8Array; isPatch: boolean } {
    const edits = [...this.#places.values()].filter((place) => place.changes).length;
    const isPatch = mayPatch && this.#patchable && edits > 0;
    const state = this.#fill(isPatch);
    this.#inStep = true;
    if (!isPatch) return { data: state, isPatch };
    const count = new Output();
    count.integer(edits);
    return { data: Buffer.concat([PATCH, count.since(0), state]), isPatch };
  }

  #fill(withEdits: boolean): Buffer {
    let [bytes, start] = ["", 0];
    for (const { offset, stored, changes } of this.#places.values()) {
      bytes += this.#rest.slice(start, offset)
        + (withEdits && changes ? editOf(changes) : stored.whole());
      start = offset;
    }
    const data = Buffer.from(bytes + this.#rest.slice(start), "latin1");
    return this.#signed ? sign(data) : data;
  }
}
