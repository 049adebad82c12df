// Names subscriptions, and says what is wrong with them.

import { duration, number, some } from "./format.js";
import { showName } from "./text.js";

/** @import {Notice, Subscription} from "./types.js" */

const LONG_LAG_MS = 60000;
const OBSTACLES = new Map([
  ["no_receiver", "no running release declares it"],
  ["no_source", "the source has no host, or stores no events"],
  ["older_member", "a member needs an upgrade"],
]);

/** @param {Subscription} row */
export const keyOf = (row) => JSON.stringify([row.receiver, row.source]);

/** @param {Subscription} row */
export const nameOf = (row) => `${showName(row.receiver)} to ${showName(row.source)}`;

/** Says why it cannot deliver, or is empty. @param {Subscription} row */
export const obstacleOf = (row) => OBSTACLES.get(row.state) ?? "";

/** @param {Subscription} row @param {"events" | "sources" | "parked"} key */
export const countOf = (row, key) => number(row[key]) + (row.more ? "+" : "");

/** While a shard moves, two members may report the same one. @param {Subscription[]} rows */
export const distinct = (rows) => [...new Map(rows.map((row) => [keyOf(row), row])).values()];

/** Gives its main problem, or is empty. @param {Subscription} row */
function problemOf(row) {
  if (obstacleOf(row)) return `cannot deliver (${obstacleOf(row)})`;
  if (row.state === "paused") return "is paused";
  if (row.parked > 0) {
    return `has ${countOf(row, "parked")} parked ${row.parked === 1 ? "source" : "sources"}`;
  }
  return row.lag_ms >= LONG_LAG_MS ? `is ${duration(row.lag_ms)} behind` : "";
}

/** @param {Subscription[]} rows @returns {Generator<Notice>} */
export function* subscriptionProblems(rows) {
  const troubled = rows.filter(problemOf)
    .sort((a, b) => Number(obstacleOf(a) === "") - Number(obstacleOf(b) === ""));
  if (troubled.length === 0) return;
  const clauses = troubled.map((row, at) =>
    `${at === 0 ? "The subscription" : "that"} of ${nameOf(row)} ${problemOf(row)}`);
  const tone = troubled.some(obstacleOf) ? "bad" : "warn";
  yield { topic: "subscriptions", tone, text: `${some(clauses)}.` };
}
