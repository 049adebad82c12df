// The console's copy of the allocation table.

import { get } from "./api.js";
import { byName, showName } from "./text.js";

/** @import {Owners} from "./types.js" */

/**
 * @typedef {object} TypeAllocation
 * @property {(string | null)[]} owners By shard.
 * @property {Map<string | null, number>} counts Shards per owner.
 * @property {Set<number>} unused Shard numbers that merges have left free.
 */

// A large table is read less often: the largest possible one about every 5 s.
const SHARDS_PER_SECOND = 16384;

export class Allocation {
  /** By type name, in order. @type {Map<string, TypeAllocation>} */
  types = new Map();
  #readDue = 0;

  async refresh() {
    if (performance.now() < this.#readDue) return;
    this.types = new Map(entriesOf(await get("owners")).sort(([a], [b]) => byName(a, b)));
    this.#readDue = performance.now() + (this.total() / SHARDS_PER_SECOND) * 1000;
  }

  total() {
    return [...this.types.values()]
      .reduce((sum, type) => sum + type.owners.length - type.unused.size, 0);
  }

  /** @param {string | null} node Null counts the shards without an owner. */
  ownedBy(node) {
    return [...this.types.values()].reduce((sum, type) => sum + (type.counts.get(node) ?? 0), 0);
  }
}

/** @param {Owners} reply @returns {[string, TypeAllocation][]} */
function entriesOf({ nodes, types }) {
  const names = nodes.map(showName);
  return types.map(({ type, owners: indexes, unused: free }) => {
    const owners = indexes.map((index) => (index === null ? null : names[index]));
    const counts = new Map();
    const unused = new Set(free);
    for (const [shard, owner] of owners.entries()) {
      if (!unused.has(shard)) counts.set(owner, (counts.get(owner) ?? 0) + 1);
    }
    return [showName(type), { owners, counts, unused }];
  });
}
