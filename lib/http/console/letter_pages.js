// One page of the stored dead letters. Each read is audited, so none is made without a reason.

import { get, reasonOf } from "./api.js";

/** @import {LetterPage} from "./types.js" */

const RETRY_MS = 30000;

export class LetterPages {
  /** @type {LetterPage | undefined} */
  page;
  /** The letters of this page and those before it. */
  count = 0;
  error = "";
  #start = { after: "0", skipped: 0 };
  /** The circumstances of the last read. */
  #read = { start: {}, made: 0, time: 0, early: false };

  first() {
    this.#start = { after: "0", skipped: 0 };
  }

  next() {
    if (this.page?.next) this.#start = { after: this.page.next, skipped: this.count };
  }

  /** @param {number} made How many dead letters the members have made. */
  isStale(made) {
    if (this.#read.start !== this.#start) return true;
    const waited = Date.now() - this.#read.time > RETRY_MS;
    if (this.error) return waited;
    if (this.page?.next) return false;
    return made !== this.#read.made || (this.#read.early && waited);
  }

  /** @param {string} node @param {number} made */
  async refresh(node, made) {
    const start = this.#start;
    // A node counts a letter before it is committed, so a read for a new count is repeated once.
    this.#read = { start, made, time: Date.now(), early: made !== this.#read.made };
    try {
      this.page = await get("dead_letters", { node, after: start.after });
      this.count = start.skipped + this.page.letters.length;
      this.error = "";
    } catch (error) {
      this.error = reasonOf(error);
    }
  }
}
