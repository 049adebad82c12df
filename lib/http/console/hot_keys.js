// The busiest keys of the cluster, each with the remedy that fits.

import { find } from "./dom.js";
import { number, percent } from "./format.js";
import { withAvailableRemedy } from "./remedies.js";
import { Table } from "./table.js";
import { showName, showText } from "./text.js";

/** @import {Cluster} from "./cluster.js" */
/** @import {HotKey} from "./types.js" */

export class HotKeysPanel {
  /** @type {Table<HotKey>} */
  #table;

  /**
   * @param {(type: string, id: string) => void} lookUp
   * @param {(type: string, shard: number) => void} showShard
   */
  constructor(lookUp, showShard) {
    const keyOf = (/** @type {HotKey} */ key) => JSON.stringify([key.type, key.id]);
    this.#table = new Table(find("#keys"), "Hot keys", keyOf, [
      {
        title: "Id",
        kind: "id",
        text: (key) => showName(key.id) || "(empty)",
        action: (key) => lookUp(showName(key.type), showName(key.id)),
      },
      { title: "Share", kind: "bar", text: (key) => percent(key.share), part: (key) => key.share },
      { title: "Msg/s", kind: "number", text: (key) => number(key.rate) },
      {
        title: "Reads",
        kind: "number",
        text: (key) => `${Math.round(key.reads * 100)}%`,
        hint: (key) => `Most frequent method: ${showName(key.method)}`,
      },
      {
        title: "Shard",
        kind: "clip",
        text: (key) => `${showName(key.type)}:${key.shard}`,
        action: (key) => showShard(showName(key.type), key.shard),
      },
      { title: "Node", kind: "clip", text: (key) => showName(key.node) },
      {
        title: "Remedy",
        kind: "badge",
        text: (key) => showText(key.remedy),
        tone: (key) => (key.remedy === "none" ? "plain" : "warn"),
      },
      { title: "Advice", kind: "prose", text: (key) => showText(key.advice) },
    ]);
  }

  /** @param {Cluster} cluster */
  show({ traffic: { value: traffic }, application: { workers } }) {
    const keys = traffic?.keys.map((key) => withAvailableRemedy(key, workers)) ?? [];
    if (!traffic) this.#table.show([], "No traffic figures yet.");
    else if (traffic.rate === 0) this.#table.show([], "No messages in the last 5 s.");
    else this.#table.show(keys, "No key stands out.");
  }
}
