// Repeats requests while the page is visible and not paused.

import { reasonOf } from "./api.js";

/**
 * The last result of a repeated request.
 * @template Value
 * @typedef {object} Feed
 * @property {Value} [value] Kept when a later request fails.
 * @property {number} time When the value arrived, as Unix time in milliseconds.
 * @property {string} error Why the last request failed; empty if it did not.
 */

export class Poller {
  paused = false;
  #onChange;

  /** @param {() => void} onChange */
  constructor(onChange) {
    this.#onChange = onChange;
  }

  /**
   * Each feed has one request in flight at most, and a slow one delays no other.
   * @template Value
   * @param {number} intervalMs
   * @param {() => Promise<Value>} request
   * @param {() => boolean} isWanted
   */
  feed(intervalMs, request, isWanted = () => true) {
    /** @type {Feed<Value>} */
    const feed = { time: 0, error: "" };
    const refresh = async () => {
      try {
        Object.assign(feed, { value: await request(), time: Date.now(), error: "" });
      } catch (error) {
        feed.error = reasonOf(error);
      }
      if (!this.paused) this.#onChange();
    };
    const tick = async () => {
      const active = !this.paused && !document.hidden && isWanted();
      try {
        if (active) await refresh();
      } finally {
        setTimeout(tick, active ? intervalMs : 100);
      }
    };
    setTimeout(tick);
    return feed;
  }
}
