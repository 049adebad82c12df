// The shards whose asks take longest.

import { find } from "./dom.js";
import { number } from "./format.js";
import { SLOWEST_SHARDS } from "./survey.js";
import { Table } from "./table.js";
import { showName } from "./text.js";

/** @import {Cluster} from "./cluster.js" */
/** @import {Latency} from "./types.js" */
/** @typedef {Latency & {node: string}} Row */

const keyOf = (/** @type {Row} */ row) => JSON.stringify([row.type, row.shard, row.node]);

export class LatencyPanel {
  /** @type {Table<Row>} */
  #table = new Table(find("#latency"), "Latency by shard", keyOf, [
    { title: "Shard", kind: "clip", text: (row) => `${showName(row.type)}:${row.shard}` },
    { title: "Node", kind: "clip", text: (row) => showName(row.node) },
    { title: "Asks", kind: "number", text: (row) => number(row.asks) },
    { title: "Samples", kind: "number", text: (row) => number(row.samples) },
    { title: "P50 ms", kind: "number", text: (row) => number(row.p50_us / 1000) },
    { title: "P95 ms", kind: "number", text: (row) => number(row.p95_us / 1000) },
    { title: "P99 ms", kind: "number", text: (row) => number(row.p99_us / 1000) },
  ]);

  /** @param {Cluster} cluster */
  show({ survey }) {
    const rows = [...survey.reports].flatMap(([node, { latency = [], error }]) =>
      (error ? [] : latency.map((row) => ({ ...row, node }))));
    rows.sort((one, other) => other.p99_us - one.p99_us);
    this.#table.show(rows.slice(0, SLOWEST_SHARDS), "No asks in the last minute.");
  }
}
