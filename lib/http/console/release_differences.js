// How each release differs from the one before it. A history is read again only once it changes.

import { get } from "./api.js";

/** @import {ReleaseRow} from "./release_report.js" */
/** @import {Release} from "./types.js" */

const HISTORIES_PER_ROUND = 10;

export class ReleaseDifferences {
  /** By the `history` of a row. @type {Map<string, Release[]>} */
  #histories = new Map();

  /** Undefined until it has been read. @param {ReleaseRow} row */
  of({ history, release }) {
    return this.#histories.get(history)?.find((one) => one.release === release);
  }

  /** @param {ReleaseRow[]} rows */
  isStale(rows) {
    return this.#unread(rows).length > 0;
  }

  /** @param {ReleaseRow[]} rows */
  async refresh(rows) {
    const current = new Set(rows.map((row) => row.history));
    for (const history of this.#histories.keys()) {
      if (!current.has(history)) this.#histories.delete(history);
    }
    for (const { history, node, type } of this.#unread(rows).slice(0, HISTORIES_PER_ROUND)) {
      if (this.#histories.has(history)) continue;
      const { types } = await get("releases", { node, type });
      this.#histories.set(history, types.at(0)?.releases ?? []);
    }
  }

  /** A type's first release has no differences. @param {ReleaseRow[]} rows */
  #unread(rows) {
    return rows.filter((row, index) =>
      rows[index - 1]?.type === row.type && !this.#histories.has(row.history));
  }
}
