// The workers of all members.

import { find, setText } from "./dom.js";
import { duration, number, some } from "./format.js";
import { Table } from "./table.js";
import { byName, showName } from "./text.js";

/** @import {Cluster} from "./cluster.js" */
/** @import {Worker} from "./types.js" */
/** @typedef {Worker & {node: string}} Row */

/** @param {Row} row */
function nameOf({ name, id, session }) {
  return [name, id].flatMap((part) => (part ? showName(part) : [])).join(" · ") ||
    `session ${session}`;
}

/** @param {Worker["types"][number]} hosted */
const versionOf = ({ type, version }) => showName(type) + (version === null ? "" : ` v${version}`);

/** @param {Row} row */
const keyOf = (row) => `${row.node} ${row.session} ${nameOf(row)}`;

export class WorkersPanel {
  #table = new Table(find("#workers"), "Workers", keyOf, [
    { title: "Worker", kind: "clip", text: nameOf },
    { title: "Node", kind: "clip", text: (row) => showName(row.node) },
    {
      title: "State",
      text: (row) => showName(row.state),
      tone: (row) => (row.state === "serving" ? "good" : "warn"),
    },
    {
      title: "Language",
      kind: "clip",
      text: (row) => `${showName(row.language ?? "")} ${showName(row.package ?? "")}`.trim() || "–",
    },
    { title: "Types", kind: "clip", text: (row) => row.types.map(versionOf).join(", ") },
    {
      title: "Shards",
      kind: "number",
      text: (row) => number(row.types.reduce((sum, type) => sum + type.shards, 0)),
      hint: (row) => row.types.map(({ type, shards }) => `${showName(type)}: ${shards}`).join(", "),
    },
    { title: "Entities", kind: "number", text: (row) => number(row.entities) },
    { title: "Running", kind: "number", text: (row) => number(row.running) },
    {
      title: "Slots",
      kind: "number",
      text: ({ slots = [] }) => slots.map(([used, size]) => `${used}/${size}`).join(", ") || "–",
    },
    { title: "Calls/s", kind: "number", text: (row) => number(row.rate) },
    { title: "Errors", kind: "number", text: (row) => number(row.errors) },
    { title: "Attached", kind: "number", text: (row) => duration(row.uptime_ms) },
  ]);

  /** @param {Cluster} cluster */
  show({ application: { workers, missing, reported } }) {
    workers.sort((a, b) => byName(a.node, b.node) || byName(nameOf(a), nameOf(b)));
    const complete = reported && missing.length === 0;
    this.#table.show(workers, complete ? "No worker is attached." : "No worker has been reported.");
    setText(find("#workers header p"),
      missing.length > 0 ? `No report from ${some(missing.map(showName))}` : "");
  }
}
