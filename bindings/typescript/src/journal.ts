// An entity's state, and what the store knows of it (lib/wire/DURABLE.md).

import { type Changes, NOTHING } from "./changes.js";
import { Baseline } from "./baseline.js";
import type { EntityType } from "./entity-type.js";
import { synchronous } from "./hooks.js";
import type { Warn } from "./log.js";
import { equalBytes } from "./output.js";
import type { Patcher } from "./patcher.js";
import { copyOf, differenceOf } from "./trees.js";
import { unpack, write } from "./values.js";

const SMALL_BYTES = 512;

type Stored = [revision: number, stateRevision: number, stateVersion: number,
  state: Uint8Array | null, events: [version: number, event: Uint8Array][], unfixed?: boolean];

export class Journal {
  state: unknown;
  revision = 0;
  /** Nothing was stored when it was recovered, and no handler has written since. */
  isNew = false;
  /** A type with events always has one. Another has one only while nothing may change it. */
  baseline?: Baseline;
  /** This activation has saved a plain state, so packing it again gives the stored bytes. */
  wasSaved = false;
  #stateRevision = 0;
  #initial?: Uint8Array; // while its first events need a snapshot
  #stored?: Uint8Array; // a state that need not be written again
  #patcher?: Patcher; // takes the place of #stored

  constructor(private readonly type: EntityType, private readonly warn: Warn) {
    this.state = type.codec.initial ? type.codec.initial.make() : type.codec.newState();
  }

  /** Comparing such a state costs little beside the rest of a call. */
  get isSmall(): boolean {
    return this.wasSaved && !!this.#stored && this.#stored.length <= SMALL_BYTES;
  }

  takeBaseline(): void {
    this.baseline = new Baseline(this.type.codec, this.state);
  }

  /** Returns false if only a recovery can make an equal state. */
  exchangeForCopy(): boolean {
    if (!this.type.codec.isPlain) return false;
    const copies = new Map<object, unknown>();
    try {
      this.state = copyOf(this.state, copies);
    } catch {
      return false;
    }
    this.#patcher?.moveTo(copies);
    if (this.baseline) this.takeBaseline();
    return true;
  }

  /** Takes the state element of an activate. */
  restore(data: Uint8Array): void {
    if (!this.type.durable) return this.#load(this.type.version, data);
    const [revision, stateRevision, version, state, events, unfixed] = unpack(data) as Stored;
    const { codec, definition: { persistence }, snapshotEvery } = this.type;
    this.isNew = !state && !events.length;
    const varies = persistence === "events" && (this.isNew || !!unfixed)
      && codec.initial!.needsSnapshot(this.state, snapshotEvery > 0);
    this.#initial = varies ? this.#trySave() ?? NOTHING : undefined;
    if (state) this.#load(version, state);
    if (state && version === this.type.version && !events.length) this.#stored = state;
    for (const event of events) this.apply(this.type.codec.unpackEvent(...event));
    codec.initial!.aliases.check(this.state);
    this.revision = revision;
    this.#stateRevision = stateRevision;
    this.#patcher = this.type.codec.patcher(this.#stored);
    if (this.#patcher) this.#stored = undefined;
    if (persistence === "events") this.takeBaseline();
  }

  apply(event: unknown): void {
    const { apply } = this.type.definition;
    if (!apply) throw new TypeError(`${this.type.name} has an event but no apply; define it`);
    this.state = this.type.codec.apply(this.state, event);
  }

  /** Returns null for a type without state. */
  save(): Uint8Array | null {
    return this.type.definition.state ? this.type.codec.packState(this.state, this.warn) : null;
  }

  /**
   * Returns the state to store after a turn: a changed one, or a snapshot that is due. If the
   * node's `features` allow it, a patch may be added to the turn's `events` instead.
   */
  saveIfNeeded(changes: Changes, features?: string[]): Uint8Array | null {
    const { events } = changes;
    const { snapshotEvery, definition, codec } = this.type;
    codec.initial!.aliases.check(this.state);
    if (definition.persistence === "events") {
      if (this.#initial && events.length) {
        changes.initial = this.#initial;
        this.#initial = undefined;
      }
      if (!snapshotEvery || this.revision - this.#stateRevision < snapshotEvery) {
        const first = changes.initial ? this.#trySave() : null;
        if (first) this.takeBaseline();
        return first;
      }
      this.#stateRevision = this.revision;
      this.takeBaseline();
      return this.save();
    }
    this.wasSaved = this.type.codec.isPlain;
    if (this.#patcher) {
      if (!this.#patcher.follow(this.state)) return null;
      this.revision++;
      const { data, isPatch } = this.#patcher.report(!!features?.includes("patches"));
      if (isPatch) events.push(data);
      return isPatch ? null : data;
    }
    const state = this.save();
    if (!state || this.#stored && equalBytes(state, this.#stored)) return null;
    this.revision++;
    return this.#stored = state;
  }

  /** Returns undefined for a type without a view. */
  packView(): Uint8Array | undefined {
    const { definition, viewRules } = this.type;
    if (!definition.storedView) return undefined;
    const view = synchronous("storedView", definition.storedView(this.state));
    if (view === undefined) { // a forgotten return must not delete rows
      throw new TypeError("storedView returned nothing; return an object, or null for no row");
    }
    return view === null ? write(null) : write(view, viewRules);
  }

  /** Whether the state is known to be the stored one. It is not for a type with events. */
  isUnchanged(): boolean {
    try {
      if (this.#patcher) return !this.#patcher.follow(this.state);
      return !!this.#stored && equalBytes(this.save()!, this.#stored);
    } catch {
      return false; // the stored one could be saved
    }
  }

  /** Unlike `isUnchanged`, this does not make the next write of a changed Map a whole one. */
  mayDiffer(): boolean {
    try {
      return this.#patcher ? this.#patcher.mayDiffer(this.state) : !this.isUnchanged();
    } catch {
      return true;
    }
  }

  /** The program has not asked for this snapshot, so it must neither fail nor lose anything. */
  #trySave(): Uint8Array | null {
    const { codec, version } = this.type;
    try {
      const data = codec.packState(this.state);
      const loaded = codec.unpackState(version, data, this.state);
      return differenceOf(codec.imageOf(loaded), codec.imageOf(this.state)) ? null : data;
    } catch {
      return null;
    }
  }

  #load(version: number, data: Uint8Array): void {
    this.state = this.type.codec.unpackState(version, data, this.state);
  }
}
