// What only each member can say of itself. A large cluster is asked a few members at a time.

import { ApiError, get, reasonOf } from "./api.js";

/** @import {Failure, Latency, Member, Status, StoreStatus, Workers} from "./types.js" */
/** @import {TypeReleases} from "./types.js" */
/**
 * @typedef {{status?: Status, store?: StoreStatus, workers?: Workers, failures?: Failure[],
 *   latency?: Latency[], releases?: TypeReleases[], error?: string}} Report
 */

const MEMBERS_PER_ROUND = 10;
export const SLOWEST_SHARDS = 20;

export class Survey {
  /** By member name. @type {Map<string, Report>} */
  reports = new Map();
  /** @type {string[]} */
  #waiting = [];

  /** @param {Member[]} members @param {string[]} unreachable Asking them would only time out. */
  async refresh(members, unreachable) {
    const names = new Set(members.map((member) => member.name));
    for (const name of this.reports.keys()) {
      if (!names.has(name)) this.reports.delete(name);
    }
    if (this.#waiting.length === 0) this.#waiting = [...names];
    for (const name of this.#waiting.splice(0, MEMBERS_PER_ROUND)) {
      if (!names.has(name)) continue;
      const report = unreachable.includes(name) ? { error: "unreachable" } : await ask(name);
      this.reports.set(name, report.error ? { ...this.reports.get(name), ...report } : report);
    }
  }
}

/** An older member lacks some methods, and then reports nothing. @param {unknown} error */
function nothingIfOlder(error) {
  if (error instanceof ApiError && error.code === "no_such_method") return {};
  throw error;
}

/** @param {string} node */
async function askAboutHandlers(node) {
  const workers = await get("workers", { node });
  const failures = workers.failures.length > 0 ? await get("failures", { node }) : [];
  return { workers, failures, latency: await get("latency", { node, limit: SLOWEST_SHARDS }) };
}

/** @param {string} node */
const askAboutReleases = async (node) => ({ releases: (await get("releases", { node })).types });

/** @param {string} node @returns {Promise<Report>} */
async function ask(node) {
  try {
    const status = await get("status", { node });
    const report = {
      status,
      ...await askAboutHandlers(node).catch(nothingIfOlder),
      ...await askAboutReleases(node).catch(nothingIfOlder),
    };
    // Only a node with a store has this gauge; any other refuses store_status.
    if (!("leases" in status.counters)) return report;
    return { ...report, store: await get("store_status", { node }) };
  } catch (error) {
    return { error: reasonOf(error) };
  }
}
