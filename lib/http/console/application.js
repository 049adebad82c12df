// The members' reports on workers and handlers, joined into one view of the cluster.

import { distinct } from "./subscription_report.js";
import { byName, showName } from "./text.js";

/** @import {Report} from "./survey.js" */
/** @import {Failure} from "./types.js" */

const LATEST_FAILURES = 3;

/** @param {{ago_ms: number}} a @param {{ago_ms: number}} b */
const newestFirst = (a, b) => a.ago_ms - b.ago_ms;

/** @param {Failure} failure */
export const handlerOf = ({ type, method }) => `${showName(type)}.${showName(method)}`;

/** One per type and method. @param {Failure[]} failures @returns {Failure[]} */
function joinFailures(failures) {
  /** @type {Map<string, Failure>} */
  const joined = new Map();
  for (const failure of failures) {
    const key = JSON.stringify([failure.type, failure.method]);
    const { count, ago_ms: ago, latest } = joined.get(key) ?? { ...failure, count: 0, latest: [] };
    joined.set(key, {
      ...failure,
      count: count + failure.count,
      ago_ms: Math.min(ago, failure.ago_ms),
      latest: [...latest, ...failure.latest].reverse().sort(newestFirst).slice(0, LATEST_FAILURES),
    });
  }
  // By the minute, so that handlers that keep failing do not swap places at each refresh.
  const minutes = (/** @type {Failure} */ failure) => Math.floor(failure.ago_ms / 60000);
  return [...joined.values()]
    .sort((a, b) => minutes(a) - minutes(b) || byName(handlerOf(a), handlerOf(b)));
}

/**
 * A member that no longer answers counts as missing: its workers may have gone to another.
 * @param {string[]} members @param {Map<string, Report>} reports
 */
export function joinReports(members, reports) {
  const current = [...reports].flatMap(([node, { error, workers, failures = [] }]) =>
    (workers && !error ? [{ ...workers, node, failures }] : []));
  const ages = current.flatMap((one) => one.outbox_oldest_ms ?? []);
  return {
    reported: current.length > 0,
    missing: members.filter((name) => !current.some((one) => one.node === name)),
    workers: current.flatMap(({ node, workers }) => workers.map((one) => ({ ...one, node }))),
    waiting: current.flatMap((one) => one.waiting),
    failures: joinFailures(current.flatMap((one) => one.failures)),
    subscriptions: distinct(current.flatMap((one) => one.subscriptions ?? [])),
    lettersMade: current.reduce((sum, one) => sum + one.dead_letters, 0),
    outboxAge: ages.length > 0 ? Math.max(...ages) : undefined,
  };
}
