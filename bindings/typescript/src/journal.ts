// An entity's state, and what the store knows of it (lib/wire/DURABLE.md).

import type { EntityType } from "./entity-type.js";
import { synchronous } from "./hooks.js";
import type { Warn } from "./log.js";
import type { Patcher } from "./patcher.js";
import { unpack, write } from "./values.js";

type Stored = [revision: number, stateRevision: number, stateVersion: number,
  state: Uint8Array | null, events: [version: number, event: Uint8Array][]];

export class Journal {
  state: unknown;
  revision = 0;
  #stateRevision = 0;
  #stored?: Uint8Array; // a state that need not be written again
  #patcher?: Patcher; // takes the place of #stored

  constructor(private readonly type: EntityType, private readonly warn: Warn) {
    this.state = type.codec.newState();
  }

  /** Takes the state element of an activate. */
  restore(data: Uint8Array): void {
    if (!this.type.durable) return this.#load(this.type.version, data);
    const [revision, stateRevision, version, state, events] = unpack(data) as Stored;
    if (state) this.#load(version, state);
    if (state && version === this.type.version && !events.length) this.#stored = state;
    for (const event of events) this.apply(this.type.codec.unpackEvent(...event));
    this.revision = revision;
    this.#stateRevision = stateRevision;
    this.#patcher = this.type.codec.patcher(this.#stored);
    if (this.#patcher) this.#stored = undefined;
  }

  apply(event: unknown): void {
    const { apply } = this.type.definition;
    if (!apply) throw new TypeError(`${this.type.name} has an event but no apply; define it`);
    const next = synchronous("apply", apply(this.state, event));
    if (next !== undefined) this.state = next;
  }

  /** Returns null for a type without state. */
  save(): Uint8Array | null {
    return this.type.definition.state ? this.type.codec.packState(this.state, this.warn) : null;
  }

  /**
   * Returns the state to store after a turn: a changed one, or a snapshot that is due. If the
   * node's `features` allow it, a patch may be added to the turn's `events` instead.
   */
  saveIfNeeded(events: Uint8Array[], features?: string[]): Uint8Array | null {
    const { snapshotEvery, definition } = this.type;
    if (definition.persistence === "events") {
      if (!snapshotEvery || this.revision - this.#stateRevision < snapshotEvery) return null;
      this.#stateRevision = this.revision;
      return this.save();
    }
    if (this.#patcher) {
      if (!this.#patcher.follow(this.state)) return null;
      this.revision++;
      const { data, isPatch } = this.#patcher.report(!!features?.includes("patches"));
      if (isPatch) events.push(data);
      return isPatch ? null : data;
    }
    const state = this.save();
    if (!state || this.#stored && Buffer.compare(state, this.#stored) === 0) return null;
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

  /** Whether the state is known to be the stored one, after a turn without events. */
  isUnchanged(): boolean {
    if (this.type.definition.persistence === "events") return true;
    try {
      if (this.#patcher) return !this.#patcher.follow(this.state);
      return !!this.#stored && Buffer.compare(this.save()!, this.#stored) === 0;
    } catch {
      return false; // the stored one could be saved
    }
  }

  /** Returns a check that throws if the state has changed since this call. */
  guard(query: string): () => void {
    const look = () => {
      try {
        return Buffer.from(this.save() ?? []);
      } catch {
        return Buffer.of(); // an initial state need not be storable
      }
    };
    const before = look();
    return () => {
      const after = look();
      // The second look excuses a save that never returns the same twice.
      if (after.equals(before) || !after.equals(look())) return;
      throw new TypeError(`the query ${query} changed the state; move it to handlers`);
    };
  }

  #load(version: number, data: Uint8Array): void {
    this.state = this.type.codec.unpackState(version, data, this.state);
  }
}
