// All that the console knows of the cluster, and how often it asks.

import { Allocation } from "./allocation.js";
import { get } from "./api.js";
import { Survey } from "./survey.js";

/** @import {Poller} from "./poller.js" */

const HOT_KEYS = 20;
const RECENT_MOVES = 50;

export class Cluster {
  allocation = new Allocation();
  survey = new Survey();
  /** Of how many shards the load is requested. */
  shardsWanted = 256;

  /** @param {Poller} poller */
  constructor(poller) {
    this.membership = poller.feed(1000, async () =>
      ({ status: await get("status"), members: await get("members") }));
    const joined = () => this.joined;
    this.traffic = poller.feed(1000, () => this.#readTraffic(), joined);
    this.moves = poller.feed(1000, () => this.#readMoves(), joined);
    this.owners = poller.feed(1000, () => this.allocation.refresh(), joined);
    poller.feed(2000, () => this.survey.refresh(this.members, this.unreachable), joined);
  }

  get status() {
    return this.membership.value?.status;
  }

  get members() {
    return this.membership.value?.members ?? [];
  }

  /** Whether the serving node answers and is in a cluster. */
  get joined() {
    return !this.membership.error && this.members.length > 0;
  }

  get unreachable() {
    return this.members.filter((member) => !member.reachable).map((member) => member.name);
  }

  async #readTraffic() {
    const shards = this.shardsWanted;
    const traffic = await get("traffic", { keys: HOT_KEYS, shards });
    return { ...traffic, truncated: traffic.shards.length >= shards };
  }

  // Only the coordinator knows the moves in progress. Another node may also lack the cause of a
  // past one, if it had to fetch the whole table.
  async #readMoves() {
    const coordinator = this.status?.coordinator;
    const node = coordinator && !this.unreachable.includes(coordinator) ? coordinator : "";
    const recent = await get("history", { node, limit: RECENT_MOVES });
    return { recent, current: node ? await get("moves", { node }) : undefined };
  }
}
