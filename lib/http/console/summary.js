// The row of headline figures.

import { find, setText } from "./dom.js";
import { duration, number, percent, plural } from "./format.js";
import { problemsOf } from "./problems.js";
import { showName } from "./text.js";

/** @import {Cluster} from "./cluster.js" */

/** @param {string} name @param {string} figure @param {string} note */
function showTile(name, figure, note) {
  setText(find(`#tile-${name} dt + dd`), figure);
  setText(find(`#tile-${name} dd + dd`), note);
}

/** A cluster without traffic is idle only if nothing is wrong. @param {Cluster} cluster */
function whySilent(cluster) {
  const [problem] = problemsOf(cluster);
  if (problem) return problem.topic === "unhosted" ? problem.text.slice(0, -1) : "See the banner";
  return cluster.unhosted.value && cluster.application.reported ? "The cluster is idle" : "";
}

/** @param {Cluster} cluster */
function showApplication({ application: { reported, workers, outboxAge } }) {
  const rate = workers.reduce((sum, worker) => sum + worker.rate, 0);
  showTile("workers", reported ? number(workers.length) : "–",
    workers.length > 0 ? `${number(rate)} calls/s` : "");
  if (outboxAge === undefined) showTile("outbox", "–", "");
  else showTile("outbox", duration(outboxAge), "Not yet acknowledged");
}

/** @param {Cluster} cluster */
export function showSummary(cluster) {
  const { status, allocation, traffic: { value: traffic } } = cluster;
  showApplication(cluster);
  if (!traffic) showTile("rate", "–", "");
  else if (traffic.rate === 0) showTile("rate", "0", whySilent(cluster));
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
