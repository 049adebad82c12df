// All that the console knows of the cluster, and how often it asks.

import { Allocation } from "./allocation.js";
import { get } from "./api.js";
import { joinReports } from "./application.js";
import { LetterPages } from "./letter_pages.js";
import { ReleaseDifferences } from "./release_differences.js";
import { joinReleases } from "./release_report.js";
import { Survey } from "./survey.js";
import { showName } from "./text.js";

/** @import {Poller} from "./poller.js" */

const HOT_KEYS = 20;
const RECENT_MOVES = 50;

export class Cluster {
  allocation = new Allocation();
  survey = new Survey();
  application = joinReports([], this.survey.reports);
  releases = joinReleases([], this.survey.reports);
  differences = new ReleaseDifferences();
  letters = new LetterPages();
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
    this.unhosted = poller.feed(1000, async () =>
      (await get("workers")).unhosted.map(showName), joined);
    this.access = poller.feed(10000, () => get("access"));
    poller.feed(2000, () => this.#askMembers(), joined);
    poller.feed(1000, () => this.differences.refresh(this.releases.rows), () =>
      this.joined && this.differences.isStale(this.releases.rows));
    poller.feed(200, () => this.letters.refresh(this.storeNode, this.application.lettersMade), () =>
      this.joined && this.storeNode !== "" && this.letters.isStale(this.application.lettersMade));
  }

  /** Whether the node gives this caller states, payloads and error texts. */
  get isAdmin() {
    return this.access.value?.admin ?? false;
  }

  get mayChange() {
    return this.access.value?.changes ?? false;
  }

  /** A member that has a store, if possible the serving node; empty if none is known. */
  get storeNode() {
    if (this.status && "leases" in this.status.counters) return this.status.node;
    return [...this.survey.reports].find(([, { store, error }]) => store && !error)?.[0] ?? "";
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

  async #askMembers() {
    await this.survey.refresh(this.members, this.unreachable);
    const names = this.members.map(({ name }) => name);
    this.application = joinReports(names, this.survey.reports);
    this.releases = joinReleases(names, this.survey.reports);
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
    const current = node ? await get("moves", { node }) : undefined;
    if (current?.autopilot) current.databases = await get("database_plan", { node });
    return { recent, current };
  }
}
