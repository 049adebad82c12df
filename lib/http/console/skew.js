// The two charts of how unevenly traffic is spread.

import { Chart } from "./chart.js";
import { find } from "./dom.js";
import { showName } from "./text.js";

/** @import {Cluster} from "./cluster.js" */

export class SkewPanels {
  #nodes = new Chart(find("#node-chart"));
  #shards = new Chart(find("#shard-chart"));

  /** @param {Cluster} cluster */
  show({ traffic: { value: traffic, time } }) {
    if (!traffic) return;
    const [node, shard] = [traffic.nodes.at(0), traffic.shards.at(0)];
    this.#nodes.add({
      time,
      name: node ? showName(node.node) : "",
      busiest: node?.rate ?? 0,
      mean: traffic.mean_node_rate,
    });
    this.#shards.add({
      time,
      name: shard ? `${showName(shard.type)}:${shard.shard}` : "",
      busiest: shard?.rate ?? 0,
      mean: traffic.mean_shard_rate,
    });
  }
}
