// Failed handlers by type and method, with their latest messages.

import { find, setText } from "./dom.js";
import { duration, number } from "./format.js";
import { Table } from "./table.js";
import { showName, showText } from "./text.js";

/** @import {Cluster} from "./cluster.js" */
/** @import {Failure} from "./types.js" */

/** @param {Failure} row */
const keyOf = (row) => JSON.stringify([row.type, row.method]);

/** @param {Failure["latest"][number]} failure */
const lineOf = ({ id, text }) => (showName(id) || "(empty)") + (text ? `: ${showText(text)}` : "");

export class FailuresPanel {
  #table = new Table(find("#failures"), "Failures", keyOf, [
    { title: "Type", kind: "clip", text: (row) => showName(row.type) },
    { title: "Method", kind: "clip", text: (row) => showName(row.method) },
    { title: "Failures", kind: "number", text: (row) => number(row.count) },
    { title: "Last", kind: "number", text: (row) => `${duration(row.ago_ms)} ago` },
    { title: "Latest", kind: "lines", text: (row) => row.latest.map(lineOf).join("\n") },
  ]);

  /** @param {Cluster} cluster */
  show({ application: { failures }, isAdmin }) {
    this.#table.show(failures, "No failure has been reported.");
    setText(find("#failures header p"), isAdmin || failures.length === 0
      ? "Since each node started"
      : "Messages need the admin token, or shardbusctl workers --failures");
  }
}
