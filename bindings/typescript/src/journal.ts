// An entity's state, and what the store knows of it (lib/wire/DURABLE.md).

import type { EntityType } from "./entity-type.js";
import { pack, unpack } from "./values.js";

type Stored = [revision: number, stateRevision: number, stateVersion: number,
  state: Uint8Array | null, events: [version: number, event: Uint8Array][]];

function synchronous(name: string, result: unknown): unknown {
  if (!(result instanceof Promise)) return result;
  result.catch(() => undefined); // reported below
  throw new TypeError(`${name} returned a promise; it must not be async`);
}

export class Journal {
  state: unknown;
  revision = 0;
  #stateRevision = 0;
  #stored?: Uint8Array; // a state that need not be written again

  constructor(private readonly type: EntityType) {
    this.state = synchronous("state", type.definition.state?.());
  }

  /** Takes the state element of an activate. */
  restore(data: Uint8Array): void {
    if (!this.type.durable) return this.#load(unpack(data));
    const [revision, stateRevision, version, state, events] = unpack(data) as Stored;
    if (state) this.#load(this.#upgrade("upgradeState", version, state));
    if (state && version === this.type.version && !events.length) this.#stored = state;
    for (const event of events) this.apply(this.#upgrade("upgradeEvent", ...event));
    this.revision = revision;
    this.#stateRevision = stateRevision;
  }

  apply(event: unknown): void {
    const { apply } = this.type.definition;
    if (!apply) throw new TypeError(`${this.type.name} has an event but no apply; define it`);
    const next = synchronous("apply", apply(this.state, event));
    if (next !== undefined) this.state = next;
  }

  /** Returns null for a type without state. */
  save(): Uint8Array | null {
    const { state, save } = this.type.definition;
    if (!state) return null;
    const saved = save ? synchronous("save", save(this.state)) : this.state;
    return pack(saved, this.type.durable ? "stored" : "moved");
  }

  /** Returns the state to store after a turn: a changed one, or a snapshot that is due. */
  saveIfNeeded(): Uint8Array | null {
    const { snapshotEvery, definition } = this.type;
    if (definition.persistence === "events") {
      if (!snapshotEvery || this.revision - this.#stateRevision < snapshotEvery) return null;
      this.#stateRevision = this.revision;
      return this.save();
    }
    const state = this.save();
    if (!state || this.#stored && Buffer.compare(state, this.#stored) === 0) return null;
    this.revision++;
    return this.#stored = state;
  }

  #load(saved: unknown): void {
    const { load } = this.type.definition;
    this.state = load ? synchronous("load", load(saved as never)) : saved;
  }

  #upgrade(hook: "upgradeState" | "upgradeEvent", version: number, data: Uint8Array): unknown {
    if (version === this.type.version) return unpack(data);
    const upgrade = this.type.definition[hook];
    const upgraded = version < this.type.version
      ? synchronous(hook, upgrade?.(unpack(data) as never, version)) : undefined;
    if (upgraded !== undefined) return upgraded;
    throw new Error(`stored data has version ${version}, but the type has ${this.type.version}; `
      + (version > this.type.version ? "run the newer code" : `return the new form from ${hook}`));
  }
}
