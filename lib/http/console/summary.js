// The row of headline figures.

import { find, setText } from "./dom.js";
import { number, percent, plural } from "./format.js";
import { showName } from "./text.js";

/** @import {Cluster} from "./cluster.js" */

/** @param {string} name @param {string} figure @param {string} note */
function showTile(name, figure, note) {
  setText(find(`#tile-${name} dt + dd`), figure);
  setText(find(`#tile-${name} dd + dd`), note);
}

/** @param {Cluster} cluster */
export function showSummary({ status, allocation, traffic: { value: traffic } }) {
  if (!traffic) showTile("rate", "–", "");
  else if (traffic.rate === 0) showTile("rate", "0", "The cluster is idle");
  else {
    const queued = traffic.nodes.reduce((sum, node) => sum + node.queued, 0);
    showTile("rate", number(traffic.rate), `${number(queued)} queued`);
  }

  const node = traffic?.nodes[0];
  if (node && traffic.rate > 0) {
    const mean = percent(traffic.mean_node_rate / traffic.rate);
    showTile("node", percent(node.share), `Mean ${mean} · ${showName(node.node)}`);
  } else showTile("node", "–", "");

  const key = traffic?.keys[0];
  showTile("key", key ? percent(key.share) : "–", key ? showName(key.id) : "");

  if (status?.members) {
    const { up, members, unreachable, coordinator } = status;
    const lead = coordinator ? `Coordinator ${showName(coordinator)}` : "No coordinator";
    showTile("members", `${up} of ${members}`, unreachable ? `${unreachable} unreachable` : lead);
  } else showTile("members", "–", "");

  const unowned = allocation.ownedBy(null);
  const types = plural(allocation.types.size, "type");
  const note = unowned > 0 ? `${number(unowned)} without an owner` : types;
  if (allocation.types.size > 0) showTile("shards", number(allocation.total()), note);
  else showTile("shards", "–", "");
}
