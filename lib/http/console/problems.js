// What is wrong with the application, worst first.

import { handlerOf } from "./application.js";
import { duration, number, plural, some } from "./format.js";
import { subscriptionProblems } from "./subscription_report.js";
import { showName, showText } from "./text.js";

/** @import {Cluster} from "./cluster.js" */
/** @import {Notice, Workers} from "./types.js" */

// `shardbusctl status` has the same limits.
const RECENT_FAILURE_MS = 60000;
const OLD_OUTBOX_MS = 60000;

/** An older member does not name what is needed. @param {Workers["waiting"][number]} wait */
function whyOf({ why, needs, release }) {
  if (needs === undefined) return showText(why);
  const remedy = release ? `run release ${release} again, or retire it` : "start one that has it";
  return `no host has ${showText(needs)}; ${remedy}`;
}

/** @param {Cluster} cluster @returns {Generator<Notice>} */
export function* problemsOf({ unhosted, survey, application, letters }) {
  const { waiting, failures, outboxAge = 0 } = application;
  if (unhosted.value?.length) {
    yield { topic: "unhosted", tone: "bad", text: `No worker hosts ${some(unhosted.value)}.` };
  }
  const storeless = [...survey.reports].flatMap(([node, { store, error }]) =>
    (store?.available === false && !error ? [showName(node)] : []));
  if (storeless.length > 0) {
    yield { topic: "store", tone: "bad", text: `The store is unavailable on ${some(storeless)}.` };
  }
  if (waiting.length > 0) {
    const count = waiting.reduce((sum, one) => sum + one.entities, 0);
    const reasons = new Set(waiting.map((one) => `${showName(one.type)} (${whyOf(one)})`));
    const text = `${number(count)} ${count === 1 ? "entity waits" : "entities wait"} ` +
      `for a worker: ${some([...reasons])}.`;
    yield { topic: "waiting", tone: "bad", text };
  }
  yield* subscriptionProblems(application.subscriptions);
  const failing = failures.filter((one) => one.ago_ms < RECENT_FAILURE_MS).map(handlerOf);
  if (failing.length > 0) {
    const text = `Handlers failed in the last minute: ${some(failing)}.`;
    yield { topic: "failures", tone: "warn", text };
  }
  if (outboxAge >= OLD_OUTBOX_MS) {
    const text = `An outbox message has waited for ${duration(outboxAge)}.`;
    yield { topic: "outbox", tone: "warn", text };
  }
  if (letters.count > 0) {
    const count = `${letters.page?.next ? "over " : ""}${plural(letters.count, "dead letter")}`;
    yield { topic: "letters", tone: "warn", text: `The store holds ${count}.` };
  }
}
