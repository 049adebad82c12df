// Colours the shard map by message rate, on a logarithmic scale below the cluster's busiest shard.

import { create, find, setText } from "./dom.js";
import { compact } from "./format.js";

/** @import {Cell} from "./shard_grid.js" */
/** @import {ShardLoad} from "./types.js" */

const LEVELS = 6;

/** The series 1, 3, 10, 30 and so on. @param {number} step */
const roundRate = (step) => (step % 2 === 0 ? 1 : 3) * 10 ** Math.floor(step / 2);

export class MapByLoad {
  element = find("#map-scale");
  #fills = ["idle", ...Array.from({ length: LEVELS }, (_, level) => `load-${level}`)];
  #labels = this.#fills.map((fill) => {
    const [swatch, label] = [create("span", { class: "swatch" }), create("span")];
    swatch.style.background = `var(--${fill})`;
    this.element.append(create("span", {}, swatch, label));
    return label;
  });

  /**
   * Updates the legend and gives the look of each shard.
   * @param {Map<number, ShardLoad>} loads
   * @param {number} highest The rate of the busiest shard of any type.
   * @param {boolean} complete Whether a shard without a load is known to be idle.
   * @returns {(shard: number) => Cell}
   */
  prepare(loads, highest, complete) {
    // Round bounds keep the scale still while rates waver, and a quiet cluster pale.
    let lowest = 0;
    while (roundRate(lowest + LEVELS - 1) < highest) ++lowest;
    const bounds = Array.from({ length: LEVELS }, (_, level) => roundRate(lowest + level));
    setText(this.#labels[0], complete ? "idle" : "not reported");
    bounds.forEach((bound, level) => setText(this.#labels[level + 1], `≤ ${compact(bound)}/s`));
    const cells = this.#fills.map((fill) => ({ fill }));
    return (shard) => {
      const rate = loads.get(shard)?.rate;
      return cells[rate ? 1 + bounds.filter((bound) => bound < rate).length : 0];
    };
  }
}
