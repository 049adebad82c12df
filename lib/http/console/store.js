// The health of the store, as each member sees it.

import { find, setText } from "./dom.js";
import { number } from "./format.js";
import { Table } from "./table.js";
import { byName, showName, showText } from "./text.js";

/** @import {Cluster} from "./cluster.js" */
/** @import {StoreStatus, Tone} from "./types.js" */
/** @typedef {StoreStatus & {node: string, counters: Record<string, number>, error?: string}} Row */

/** @param {Row} row @returns {[Tone, string]} */
function stateOf({ error, available }) {
  if (error) return ["warn", "unknown"];
  return available ? ["good", "available"] : ["bad", "unavailable"];
}

export class StorePanel {
  #table = new Table(find("#store"), "Store", (/** @type {Row} */ row) => row.node, [
    { title: "Node", kind: "clip", text: (row) => showName(row.node) },
    { title: "State", text: (row) => stateOf(row)[1], tone: (row) => stateOf(row)[0] },
    { title: "Connections", kind: "number", text: (row) => number(row.connections) },
    { title: "Queued", kind: "number", text: (row) => number(row.queued) },
    { title: "Leases", kind: "number", text: (row) => number(row.counters.leases) },
    {
      title: "Failed commits",
      kind: "number",
      text: (row) => number(row.counters.commit_failures),
    },
    {
      title: "Last error",
      kind: "clip",
      text: (row) => row.error ?? (showText(row.last_error) || "–"),
    },
  ]);

  /** @param {Cluster} cluster */
  show({ survey: { reports }, members }) {
    const rows = [...reports].flatMap(([node, { store, status, error }]) =>
      (store && status ? [{ ...store, node, counters: status.counters, error }] : []));
    rows.sort((a, b) => Number(a.available) - Number(b.available) || byName(a.node, b.node));
    const answered = [...reports.values()].filter((report) => report.status).length;
    const complete = answered > 0 && answered >= members.length;
    this.#table.show(rows, complete
      ? "No member has a store. Entities live in memory and do not survive a crash."
      : "No member has reported a store yet.");
    const places = new Set(rows.map((row) => showText(row.location)));
    const place = places.size > 1 ? `${places.size} stores` : [...places].join();
    setText(find("#store header p"), place);
  }
}
