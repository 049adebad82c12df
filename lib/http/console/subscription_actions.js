// The columns that change a subscription: buttons if the node allows it, and otherwise commands.

import { post, reasonOf } from "./api.js";
import { find, setText } from "./dom.js";
import { hexWord, shardbusctl } from "./shell.js";
import { nameOf } from "./subscription_report.js";
import { showName } from "./text.js";

/** @import {Column} from "./table.js" */
/** @import {Bytes, Subscription} from "./types.js" */
/**
 * @typedef {{action: keyof typeof ACTIONS, id?: Bytes, revision?: number, notice?: string}} Change
 * @typedef {<Row extends Subscription>(title: string, changeOf: (row: Row) => Change)
 *   => Column<Row>} ActionColumn
 */

const ACTIONS = {
  pause: { label: "Pause", done: "Paused", risk: "" },
  resume: { label: "Resume", done: "Resumed", risk: "" },
  retry: { label: "Retry", done: "Retrying", risk: "" },
  skip: {
    label: "Skip",
    done: "Skipping",
    risk: "Its receiver will not get it, nor any events that were lost.",
  },
  replay: {
    label: "Replay",
    done: "Replaying",
    risk: "The receivers apply every retained event again, and only on_notice resets their states.",
  },
};

/** @param {Subscription} row @param {Change} change */
function targetOf(row, { id, revision, notice }) {
  const what = notice ? `the notice ${notice} at revision` : "event";
  const event = revision === undefined ? "" : `${what} ${revision} of `;
  const source = id === undefined ? "" : `${showName(row.source)}/${showName(id)} in `;
  return `${event}${source}the subscription of ${nameOf(row)}`;
}

/** @type {ActionColumn} */
export const commandColumn = (title, changeOf) => ({
  title,
  kind: "command",
  text(row) {
    const { action, id, revision, notice } = changeOf(row);
    /** @param {Bytes | undefined} source */
    const words = (source) => [row.receiver, row.source, source, revision?.toString()]
      .flatMap((word) => (word === undefined ? [] : [word]));
    const command = `subscriptions ${action}${notice ? ` --notice ${notice}` : ""}`;
    return shardbusctl(command, words(id))
      ?? shardbusctl(`${command} --hex`, words(hexWord(id ?? "")))
      ?? "A shell cannot pass a zero byte.";
  },
});

/** @param {string} node @param {Subscription} row @param {Change} change */
async function submit(node, row, change) {
  const { action, id, revision, notice } = change;
  const { label, done, risk } = ACTIONS[action];
  const target = targetOf(row, change);
  if (risk && !confirm(`${label} ${target}? ${risk}`)) return;
  const outcome = find("#subscriptions-outcome");
  setText(outcome, `Asking the node to ${action} ${target}.`);
  try {
    await post("change_subscription", {
      node,
      action,
      receiver: showName(row.receiver),
      source: showName(row.source),
      ...(id === undefined ? {} : { id: showName(id) }),
      ...(revision === undefined ? {} : { revision }),
      ...(notice ? { notice } : {}),
    });
    setText(outcome, `${done} ${target}.`);
  } catch (error) {
    // After a timeout it may have been stored, so this does not say that nothing has changed.
    setText(outcome, `The request to ${action} ${target} was not confirmed: ${reasonOf(error)}`);
  }
}

/** @param {() => string} member @param {() => void} afterwards @returns {ActionColumn} */
export const buttonColumn = (member, afterwards) => (title, changeOf) => ({
  title,
  text: (row) => ACTIONS[changeOf(row).action].label,
  action: (row) => submit(member(), row, changeOf(row)).then(afterwards),
});
