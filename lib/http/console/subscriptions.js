// Shows the subscriptions and their parked sources.

import { get } from "./api.js";
import { find, setText } from "./dom.js";
import { clock, duration, number } from "./format.js";
import { buttonColumn, commandColumn } from "./subscription_actions.js";
import { countOf, keyOf, nameOf, obstacleOf } from "./subscription_report.js";
import { Table } from "./table.js";
import { byName, showName, showText } from "./text.js";

/** @import {Cluster} from "./cluster.js" */
/** @import {Poller} from "./poller.js" */
/** @import {ActionColumn} from "./subscription_actions.js" */
/** @import {ParkedSource, Subscription, Tone} from "./types.js" */
/** @typedef {Subscription & ParkedSource} ParkedRow */

// The query reads the database, so a slow answer is followed by a longer rest.
const INTERVAL_MS = 5000;
const REST_PER_WORK = 10;

/** @param {Subscription} row @returns {Tone} */
function toneOf(row) {
  if (obstacleOf(row)) return "bad";
  if (row.state === "paused" || row.parked > 0) return "warn";
  return row.state === "running" ? "good" : "plain";
}

/** Finds a member that can answer, if possible the serving node. @param {Cluster} cluster */
function memberToAsk({ survey, storeNode }) {
  const able = [...survey.reports].flatMap(([node, { store, workers, error }]) =>
    (store && workers?.subscriptions && !error ? [node] : []));
  return able.includes(storeNode) ? storeNode : able[0] ?? "";
}

/** @param {ActionColumn} actionColumn @param {(type: string, id: string) => void} lookUp */
function parkedTable(actionColumn, lookUp) {
  const key = (/** @type {ParkedRow} */ row) => JSON.stringify([keyOf(row), row.id, row.revision]);
  return new Table(find("#parked"), "Parked sources", key, [
    { title: "Receiver", kind: "clip", text: (row) => showName(row.receiver) },
    {
      title: "Source",
      kind: "id",
      text: (row) => `${showName(row.source)}/${showName(row.id)}`,
      action: (row) => lookUp(showName(row.source), showName(row.id)),
    },
    { title: "Revision", kind: "number", text: (row) => `${row.revision}` },
    { title: "Attempts", kind: "number", text: (row) => number(row.attempts) },
    {
      title: "Error",
      kind: "lines",
      text: (row) => (row.skipped ? "Skipped, once delivery goes on" : showText(row.error)),
    },
    actionColumn("Retry now", ({ id }) => ({ action: "retry", id })),
    actionColumn("Give up",
      ({ id, revision, notice }) => ({ action: "skip", id, revision, notice })),
  ]);
}

/** @param {ActionColumn} actionColumn */
function subscriptionTable(actionColumn) {
  return new Table(find("#subscriptions-list"), "Subscriptions", keyOf, [
    { title: "Receiver", kind: "clip", text: (row) => showName(row.receiver) },
    { title: "Source", kind: "clip", text: (row) => showName(row.source) },
    { title: "Method", kind: "clip", text: (row) => showName(row.method) },
    { title: "State", text: (row) => showName(row.state), tone: toneOf, hint: obstacleOf },
    { title: "Waiting events", kind: "number", text: (row) => countOf(row, "events") },
    { title: "In sources", kind: "number", text: (row) => countOf(row, "sources") },
    { title: "Lag", kind: "number", text: (row) => duration(row.lag_ms) },
    { title: "Parked", kind: "number", text: (row) => countOf(row, "parked") },
    actionColumn("Pause or resume", ({ state }) =>
      ({ action: state === "paused" ? "resume" : "pause" })),
    actionColumn("Deliver all again", () => ({ action: "replay" })),
  ]);
}

export class SubscriptionsPanel {
  #table = subscriptionTable(commandColumn);
  #parked;
  #lookUp;
  #hasButtons = false;
  #feed;
  #isOnScreen = false;
  #isOutdated = false;
  #restsUntil = 0;

  /**
   * @param {Poller} poller @param {Cluster} cluster
   * @param {(type: string, id: string) => void} lookUp
   */
  constructor(poller, cluster, lookUp) {
    this.#lookUp = lookUp;
    this.#parked = parkedTable(commandColumn, lookUp);
    new IntersectionObserver((changes) => {
      this.#isOnScreen = changes[changes.length - 1].isIntersecting;
    }).observe(find("#subscriptions"));
    this.#feed = poller.feed(0, () => this.#read(memberToAsk(cluster)), () =>
      this.#isOnScreen && (this.#isOutdated || performance.now() >= this.#restsUntil) &&
      cluster.joined && memberToAsk(cluster) !== "");
  }

  /** @param {string} node */
  #read(node) {
    const began = performance.now();
    this.#isOutdated = false;
    return get("subscriptions", { node }).finally(() => {
      const now = performance.now();
      this.#restsUntil = now + Math.max(INTERVAL_MS, (now - began) * REST_PER_WORK);
    });
  }

  /** @param {Cluster} cluster */
  #followAccess(cluster) {
    if (this.#hasButtons === cluster.mayChange) return;
    this.#hasButtons = cluster.mayChange;
    const actionColumn = this.#hasButtons
      ? buttonColumn(() => memberToAsk(cluster), () => { this.#isOutdated = true; })
      : commandColumn;
    this.#table.remove();
    this.#parked.remove();
    this.#table = subscriptionTable(actionColumn);
    this.#parked = parkedTable(actionColumn, this.#lookUp);
  }

  /** The members' cached rows stand in while the query has no answer. @param {Cluster} cluster */
  show(cluster) {
    this.#followAccess(cluster);
    const { application, isAdmin } = cluster;
    const { value, error, time } = this.#feed;
    const read = error ? undefined : value;
    const rows = [...read ?? application.subscriptions]
      .sort((a, b) => byName(nameOf(a), nameOf(b)));
    this.#table.show(rows,
      read ? "There are no subscriptions." : "No subscription has been reported.");
    const age = read ? `As of ${clock(time)}` : "";
    setText(find("#subscriptions header p"), error ? `Reading failed: ${error}` : age);

    const count = rows.reduce((sum, row) => sum + row.parked, 0);
    const listed = rows.flatMap((row) => row.failures.map((failure) => ({ ...row, ...failure })));
    find("#parked").hidden = count === 0;
    setText(find("#parked h3"), listed.length > 0 && listed.length < count
      ? `Parked sources (${number(listed.length)} of ${number(count)})`
      : "Parked sources");
    this.#parked.show(listed, isAdmin
      ? "They have not been read yet."
      : "Their ids and errors need the admin token, or shardbusctl subscriptions.");
  }
}
