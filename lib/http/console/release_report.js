// The members' releases as one list. `shardbusctl releases` joins them by the same rules.

import { byName, showName, showText } from "./text.js";

/** @import {Report} from "./survey.js" */
/** @import {Release, TypeReleases} from "./types.js" */
/** @typedef {TypeReleases & {node: string}} View What one member says of a type. */
/**
 * `release` is the digest. Only a release of the member that knows the type best has a `number`.
 * `history` changes whenever the differences that `node` gives for the type may have changed.
 * @typedef {{type: string, node: string, history: string, number?: number, release: string,
 *   version: number, since_ms: number, hosts: number, state: "running" | "absent" | "retired",
 *   waits: Map<string, number>}} ReleaseRow
 */

/** A member that hosts nothing may lag. A stored history only gains numbers and retirements. */
function currencyOf(/** @type {View} */ { stored, releases }) {
  const hosts = releases.some((one) => one.hosts > 0);
  const retired = stored ? releases.filter((one) => one.retired).length : 0;
  return [stored, stored || hosts, releases.at(-1)?.number ?? 0, retired, hosts].map(Number);
}

/** @param {View} a @param {View} b */
function bestFirst(a, b) {
  const [ours, theirs] = [currencyOf(a), currencyOf(b)];
  return theirs.map((value, index) => value - ours[index]).find(Boolean) ??
    (a.node < b.node ? -1 : 1);
}

/** The entities by their need. @param {View[]} views @param {string | undefined} digest */
function waitsFor(views, digest) {
  /** @type {Map<string, number>} */
  const waits = new Map();
  for (const { releases, waiting } of views) {
    for (const { needs, number, entities } of waiting) {
      if (releases.find((one) => one.number === number)?.release !== digest) continue;
      waits.set(showText(needs), (waits.get(showText(needs)) ?? 0) + entities);
    }
  }
  return waits;
}

/** @param {View[]} views @param {Release} release @returns {ReleaseRow["state"]} */
function stateOf(views, { release: digest, retired }) {
  const known = views.flatMap(({ releases }) => releases
    .filter((one) => one.release === digest)
    .map((own) => ({ ...own, isLast: releases.every((one) => one === own || one.retired) })));
  if (known.some((one) => one.running)) return "running";
  // A member keeps its last live release, whatever the others do.
  const everywhere = known.some((one) => one.retired) &&
    known.every((one) => one.retired || one.isLast);
  return (views[0].stored ? retired : everywhere) ? "retired" : "absent";
}

/** @param {string} type @param {View[]} views The best one comes first. */
function rowsOf(type, views) {
  /** @type {Map<string, ReleaseRow>} */
  const rows = new Map();
  for (const view of views) {
    const { node, stored, releases } = view;
    const history = JSON.stringify([type, node, releases.map((one) => [one.release, one.retired])]);
    for (const one of releases) {
      const { release, version, since_ms: since } = one;
      const isBest = view === views[0];
      if (rows.has(release) || (!isBest && stored && one.hosts === 0)) continue;
      const hosts = views.flatMap((any) => any.releases)
        .reduce((sum, any) => sum + (any.release === release ? any.hosts : 0), 0);
      rows.set(release, {
        type, node, history, release, version, hosts,
        since_ms: since,
        number: isBest ? one.number : undefined,
        state: stateOf(views, one),
        waits: waitsFor(views, release),
      });
    }
  }
  return [...rows.values()];
}

/** @param {string[]} members @param {Map<string, Report>} reports */
export function joinReleases(members, reports) {
  /** @type {Map<string, View[]>} */
  const views = new Map();
  const reported = new Set();
  for (const [node, { error, releases }] of reports) {
    if (error || !releases) continue;
    reported.add(node);
    for (const one of releases) {
      const type = showName(one.type);
      views.set(type, [...views.get(type) ?? [], { ...one, node }]);
    }
  }
  const types = [...views].sort(([a], [b]) => byName(a, b));
  return {
    rows: types.flatMap(([type, all]) => rowsOf(type, all.sort(bestFirst))),
    missing: members.filter((name) => !reported.has(name)),
  };
}
