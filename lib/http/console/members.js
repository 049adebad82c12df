// The members of the cluster, with their state and load.

import { find, setText } from "./dom.js";
import { duration, number, percent } from "./format.js";
import { Table } from "./table.js";
import { byName, showName, showText } from "./text.js";

/** @import {Cluster} from "./cluster.js" */
/** @import {Member, NodeLoad, Status, Tone} from "./types.js" */
/** @typedef {Member & {silent: boolean, shards: number, load?: NodeLoad, status?: Status}} Row */

/** @param {Row} row @returns {[Tone, string]} */
function stateOf({ state, reachable, silent, draining, cordoned, status }) {
  if (!reachable) return ["bad", "unreachable"];
  if (state !== "up") return [state === "down" ? "bad" : "warn", showText(state)];
  if (silent) return ["warn", "no answer"];
  if (status?.ready === false) return ["warn", "not ready"];
  if (draining || cordoned) return ["warn", draining ? "draining" : "cordoned"];
  return ["good", "up"];
}

/** @param {number | undefined} value */
const figure = (value) => (value === undefined ? "–" : number(value));

export class MembersPanel {
  #table = new Table(find("#members"), "Members", (/** @type {Row} */ row) => row.name, [
    { title: "Node", kind: "clip", text: (row) => showName(row.name) },
    {
      title: "State",
      text: (row) => stateOf(row)[1],
      tone: (row) => stateOf(row)[0],
      hint: (row) => showText(row.status?.why ?? ""),
    },
    {
      title: "Share",
      kind: "bar",
      text: ({ load }) => (load ? percent(load.share) : "–"),
      part: ({ load }) => load?.share ?? 0,
    },
    { title: "Msg/s", kind: "number", text: (row) => figure(row.load?.rate) },
    { title: "Queued", kind: "number", text: (row) => figure(row.load?.queued) },
    { title: "Shards", kind: "number", text: (row) => number(row.shards) },
    {
      title: "Uptime",
      kind: "number",
      text: ({ status }) => (status ? duration(status.uptime_ms) : "–"),
    },
    { title: "Address", kind: "clip", text: (row) => showText(row.front).replace("tcp://", "") },
    { title: "Version", kind: "clip", text: (row) => showText(row.version) },
    { title: "Zone", kind: "clip", text: (row) => showName(row.zone) || "–" },
    { title: "Roles", kind: "clip", text: (row) => row.roles.map(showName).join(", ") || "–" },
  ]);

  /** @param {Cluster} cluster */
  show({ members, status, traffic, allocation, survey }) {
    const loads = new Map(traffic.value?.nodes.map((load) => [load.node, load]));
    const rows = members.map((member) => {
      const report = survey.reports.get(member.name);
      return {
        ...member,
        silent: Boolean(report?.error),
        shards: allocation.ownedBy(showName(member.name)),
        load: loads.get(member.name),
        status: report?.error ? undefined : report?.status,
      };
    });
    this.#table.show(rows.sort((a, b) => byName(a.name, b.name)), "No members are known.");
    const coordinator = status?.coordinator;
    setText(find("#members header p"),
      coordinator ? `Coordinator ${showName(coordinator)}` : "No coordinator");
  }
}
