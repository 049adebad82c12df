// Waiting time, refusals and slot use by type and method, over the last half minute.

import { find } from "./dom.js";
import { number } from "./format.js";
import { Table } from "./table.js";
import { showName } from "./text.js";

/** @import {Cluster} from "./cluster.js" */
/** @import {MethodLoad} from "./types.js" */
/** @typedef {{at: number, methods: MethodLoad[]}} Reading */

const WINDOW_MS = 30000;
const ROWS = 20;
const TOTALS = /** @type {const} */ (["calls", "wait_seconds", "slot_seconds", "refusals"]);
const NOTHING = { calls: 0, wait_seconds: 0, slot_seconds: 0, refusals: 0 };

/** @param {MethodLoad} row */
const keyOf = (row) => JSON.stringify([row.type, row.method]);

/**
 * Adds a node's growth per second. Its totals fall when it restarts.
 * @param {Map<string, MethodLoad>} rates @param {Reading} first @param {Reading} last
 */
function addRates(rates, first, last) {
  const seconds = (last.at - first.at) / 1000;
  const before = new Map(first.methods.map((row) => [keyOf(row), row]));
  for (const row of last.methods) {
    const sum = rates.get(keyOf(row)) ?? { ...row, ...NOTHING };
    const earlier = before.get(keyOf(row)) ?? NOTHING;
    for (const total of TOTALS) sum[total] += Math.max(row[total] - earlier[total], 0) / seconds;
    rates.set(keyOf(row), sum);
  }
}

export class MethodsPanel {
  /** By node, oldest first. @type {Map<string, Reading[]>} */
  #readings = new Map();
  #table = new Table(find("#methods"), "Methods", keyOf, [
    { title: "Type", kind: "clip", text: (row) => showName(row.type) },
    { title: "Method", kind: "clip", text: (row) => showName(row.method) },
    { title: "Calls/s", kind: "number", text: (row) => number(row.calls) },
    {
      title: "Mean wait ms",
      kind: "number",
      text: (row) => (row.calls > 0 ? number(1000 * row.wait_seconds / row.calls) : "–"),
    },
    { title: "Refused/s", kind: "number", text: (row) => number(row.refusals) },
    { title: "Slots in use", kind: "number", text: (row) => row.slot_seconds.toFixed(2) },
  ]);

  /** @param {Cluster} cluster */
  show({ survey }) {
    const at = performance.now();
    const earlier = this.#readings;
    this.#readings = new Map();
    /** @type {Map<string, MethodLoad>} */
    const rates = new Map();
    for (const [node, { workers, error }] of survey.reports) {
      if (error || !workers?.methods) continue;
      const readings = earlier.get(node) ?? [];
      const { methods } = workers;
      if (readings.at(-1)?.methods !== methods) readings.push({ at, methods });
      while (readings.length > 2 && at - readings[0].at > WINDOW_MS) readings.shift();
      this.#readings.set(node, readings);
      if (readings.length > 1) addRates(rates, readings[0], readings[readings.length - 1]);
    }
    const rows = [...rates.values()].filter((row) => row.calls + row.refusals > 0)
      .sort((a, b) => b.refusals - a.refusals || b.slot_seconds - a.slot_seconds);
    this.#table.show(rows.slice(0, ROWS), "No recent calls.");
  }
}
