// Converts the states and events of one entity type to and from bytes, through its hooks.

import { isDeepStrictEqual } from "node:util";
import { Builder } from "./builder.js";
import type { AnyDefinition } from "./entity-type.js";
import { synchronous } from "./hooks.js";
import { InitialStates } from "./initial-states.js";
import { type Fields, kindOf } from "./kinds.js";
import { Subjects, type Warn } from "./log.js";
import { Patcher } from "./patcher.js";
import { fieldOf, Path } from "./path.js";
import { type Rules, rulesFor } from "./rules.js";
import { ANY, inferForm, tracks } from "./shape.js";
import { copyOf, differenceOf } from "./trees.js";
import { read } from "./values.js";
import { Writer } from "./writer.js";

function requireEqual(before: unknown, after: unknown): void {
  if (isDeepStrictEqual(before, after)) return;
  const path = new Path("state", "invalid_argument");
  const seen = new Set<unknown>();
  while (before instanceof Object && after instanceof Object && !seen.has(before)) {
    seen.add(before);
    const [a, b] = [before as Fields, after as Fields];
    const key = Object.keys({ ...a, ...b }).find((name) => !isDeepStrictEqual(a[name], b[name]));
    if (key === undefined) break;
    path.keys.push(key);
    [before, after] = [a[key], b[key]];
  }
  throw path.error(before, "it would come back different, so have save and load restore it");
}

export class Codec {
  /** The state is stored as it is, without `save` or `load`. */
  readonly isPlain: boolean;
  /** Only a durable type has it. */
  readonly initial?: InitialStates;
  readonly stateRules: Rules;
  readonly eventRules: Rules;
  #infers: boolean;
  #tracks?: boolean;
  readonly #converted = new Subjects();

  constructor(private readonly definition: AnyDefinition, readonly version: number,
              durable: boolean, defined: boolean) {
    const { stateShape, eventShape, strictState = false, save } = definition;
    this.stateRules =
      rulesFor("state", durable ? "stored" : "moved", stateShape, strictState, defined);
    this.eventRules = rulesFor("event", "stored", eventShape, strictState, defined);
    // A save that was written for 0.2.0 may not expect the initial state.
    this.#infers = stateShape === undefined && (strictState || !save);
    this.isPlain = !save && !definition.load;
    const { handlers = {}, apply, onActivate } = definition;
    if (durable) this.initial = new InitialStates(this, [handlers, { apply, onActivate }]);
  }

  get hasTrackedMap(): boolean {
    return !!this.#tracks;
  }

  newState(): unknown {
    const state = synchronous("state", this.definition.state?.());
    if (this.#infers) this.stateRules.form = inferForm(this.#save(state));
    this.#infers = false;
    this.#tracks ??= tracks(this.stateRules.form) || tracks(inferForm(state));
    return state;
  }

  /** Returns a new state as it is saved, with the rules that it implies. It fixes nothing. */
  specimen(): { rules: Rules; saved: unknown } {
    const saved = this.#save(synchronous("state", this.definition.state?.()));
    const rules = this.stateRules;
    return { rules: this.#infers ? { ...rules, form: inferForm(saved) } : rules, saved };
  }

  /** Returns undefined if every state of this type is written whole. */
  patcher(loaded?: Uint8Array): Patcher | undefined {
    const { save, load, persistence } = this.definition;
    return this.#tracks && persistence === "state" && !save && !load
      ? new Patcher(this.stateRules, loaded) : undefined;
  }

  packState(state: unknown, warn?: Warn): Uint8Array {
    const { save, load, strictState } = this.definition;
    const saved = this.#save(state);
    const writer = new Writer(this.stateRules);
    const data = writer.pack(saved);
    if (writer.loss && !load) throw writer.loss;
    if (!load && kindOf(saved) !== kindOf(state)) requireEqual(state, saved);
    if (writer.loss || strictState && (save ?? load)) {
      const loaded = this.#load(read(data, this.stateRules));
      if (strictState) requireEqual(state, loaded);
      const again = this.#save(loaded); // this also covers private fields
      if (this.stateRules.strict || !this.#packsAlike(again, data, writer)) {
        requireEqual(saved, again);
      }
    }
    if (writer.conversions && warn) this.#warnOf("state", writer.conversions, warn);
    return data;
  }

  /** Added fields are taken from `initial`, which must be a new state. */
  unpackState(version: number, data: Uint8Array, initial: unknown): unknown {
    const defaults = this.stateRules.strict ? this.#save(initial) : undefined;
    return this.#load(this.#read("upgradeState", this.stateRules, version, data, defaults));
  }

  packEvent(event: unknown, warn: (text: string) => void): Uint8Array {
    const writer = new Writer(this.eventRules);
    const data = writer.pack(event);
    // apply only ever gets an event as it is read back, and programs for 0.2.0 rely on that form.
    if (writer.loss && this.eventRules.strict) throw writer.loss;
    if (writer.loss && this.#converted.isNew("a loss")) {
      warn(`an event was converted, which strictState would refuse: ${writer.loss.text}`);
    }
    if (writer.conversions) this.#warnOf("event", writer.conversions, warn);
    return data;
  }

  unpackEvent(version: number, data: Uint8Array, rules = this.eventRules): unknown {
    return this.#read("upgradeEvent", rules, version, data);
  }

  /** Returns the state after an event. */
  apply(state: unknown, event: unknown): unknown {
    const { apply } = this.definition;
    const next = synchronous("apply", apply?.(state, event));
    return next === undefined ? state : next;
  }

  replay(state: unknown, event: Uint8Array): unknown {
    return this.apply(state, this.unpackEvent(this.version, event));
  }

  /** Returns the stored part of a state as plain data, which for a plain state is that itself. */
  imageOf(state: unknown): unknown {
    return this.isPlain ? state
      : read(new Writer(this.stateRules).pack(this.#save(state)), this.stateRules);
  }

  fromImage(image: unknown): unknown {
    return this.isPlain ? image : this.#load(image);
  }

  fieldAt(path: unknown[]): string {
    return `state${fieldOf(path, this.stateRules.form)}`;
  }

  /** Returns the first stored field that would differ after a recovery. */
  lostByLoad(state: unknown): string | undefined {
    if (this.isPlain) return undefined;
    try {
      const image = this.imageOf(state);
      const path = differenceOf(image, this.imageOf(this.fromImage(copyOf(image))));
      // The second look excuses a save that never returns the same twice.
      return path && !differenceOf(image, this.imageOf(state)) ? this.fieldAt(path) : undefined;
    } catch {
      return undefined; // the write or the recovery reports that
    }
  }

  /** Whether `load` has restored what was lost, although other parts were converted. */
  #packsAlike(again: unknown, data: Uint8Array, first: Writer): boolean {
    const writer = new Writer(this.stateRules);
    return Buffer.compare(writer.pack(again), data) === 0 && writer.loss?.text === first.loss?.text;
  }

  #warnOf(root: string, conversions: Map<string, () => string>, warn: Warn): void {
    for (const [field, describe] of conversions) {
      if (!this.#converted.isNew(root + field)) continue;
      warn(`${root === "event" ? "an event" : "a state"} was converted, which strictState would `
        + `refuse: ${describe()}`);
    }
  }

  #save(state: unknown): unknown {
    const { save } = this.definition;
    return save ? synchronous("save", save(state)) : state;
  }

  #load(saved: unknown): unknown {
    const { load } = this.definition;
    const state = load ? synchronous("load", load(saved as never)) : saved;
    if (state === undefined && saved !== null && saved !== undefined) {
      throw new TypeError("load returned nothing; it must return the state");
    }
    return this.initial ? this.initial.adopt(state) : state;
  }

  #read(hook: "upgradeState" | "upgradeEvent", rules: Rules, version: number, data: Uint8Array,
        initial?: unknown): unknown {
    if (version === this.version) return read(data, rules, initial);
    const upgrade = version < this.version ? this.definition[hook] : undefined;
    const upgraded = synchronous(hook,
      upgrade?.(read(data, { ...rules, form: ANY }) as never, version));
    if (upgraded !== undefined) {
      return new Builder(rules, true).build(upgraded, rules.form, initial);
    }
    throw new Error(`stored data has version ${version}, but the type has ${this.version}; `
      + (version > this.version ? "run the newer code" : `return the new form from ${hook}`));
  }
}
