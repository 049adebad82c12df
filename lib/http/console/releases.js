// The releases of each type, with their differences and what waits for them.

import { find, setText } from "./dom.js";
import { duration, number, some } from "./format.js";
import { Table } from "./table.js";
import { showName, showText } from "./text.js";

/** @import {Cluster} from "./cluster.js" */
/** @import {ReleaseRow} from "./release_report.js" */
/** @import {Release, Tone} from "./types.js" */
/** @typedef {ReleaseRow & {details?: Release}} Row */

// `shardbusctl releases` has the same words.
const EFFECTS = new Map([
  ["none", ""],
  ["conflict", ": stored data would not load"],
  ["breaks_callers", ": existing callers may fail"],
  ["routed", ": whatever uses it needs a host that has it"],
  ["replayed", ": older hosts leave it out, and it counts from the last snapshot"],
  ["carried", ": older hosts do not see it, and their writes keep it"],
]);

/** @param {Row} row */
function differencesOf({ details }) {
  const { differences = [], more_differences: more = 0 } = details ?? {};
  const lines = differences.map(({ text, effect }) =>
    showText(text) + (EFFECTS.get(effect) ?? `: ${showText(effect)}`));
  return [...lines, ...(more > 0 ? [`and ${more} more`] : [])].join("\n") || "–";
}

/** @param {Row} row */
function waitsOf({ waits }) {
  return [...waits].map(([needs, count]) =>
    `${number(count)} ${count === 1 ? "entity waits" : "entities wait"} for ${needs}`)
    .join("\n") || "–";
}

/** @param {Row} row @returns {Tone} */
function toneOf({ state, waits }) {
  if (state === "running") return "good";
  return waits.size > 0 ? "bad" : "plain";
}

/** @param {Row} row */
const keyOf = (row) => `${row.type} ${row.release}`;

export class ReleasesPanel {
  #table = new Table(find("#releases"), "Releases", keyOf, [
    { title: "Type", kind: "clip", text: (row) => row.type },
    {
      title: "Release",
      kind: "number",
      text: (row) => `${row.number ?? showName(row.release)}`,
      hint: (row) => `Digest ${showName(row.release)}`,
    },
    { title: "Version", kind: "number", text: (row) => `${row.version}` },
    {
      title: "Age",
      kind: "number",
      text: (row) => duration(Math.max(0, Date.now() - row.since_ms)),
    },
    { title: "Hosts", kind: "number", text: (row) => number(row.hosts) },
    { title: "State", text: (row) => row.state, tone: toneOf },
    { title: "Differences", kind: "lines", text: differencesOf },
    { title: "Waiting", kind: "lines", text: waitsOf },
  ]);

  /** @param {Cluster} cluster */
  show({ releases: { rows, missing }, differences }) {
    this.#table.show(rows.map((row) => ({ ...row, details: differences.of(row) })),
      "No release has been reported.");
    setText(find("#releases header p"), missing.length > 0
      ? `No report from ${some(missing.map(showName))}`
      : "Each is compared with the live release before it");
  }
}
