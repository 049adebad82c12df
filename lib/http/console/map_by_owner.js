// Colours the shard map by owner. Colours repeat, so each owner also has a number, and its
// button in the legend shows its shards alone.

import { KeyedList, create, find, setAttributes, setText } from "./dom.js";
import { number } from "./format.js";
import { byName } from "./text.js";

/** @import {TypeAllocation} from "./allocation.js" */
/** @import {Cell} from "./shard_grid.js" */
/** @typedef {{name: string, count: number, cell: Cell}} Entry */

const COLOURS = 8;
const NOBODY = "(no owner)";

export class MapByOwner {
  element = find("#map-owners");
  #highlighted = "";
  #legend;

  /** @param {() => void} onChange */
  constructor(onChange) {
    this.#legend = new KeyedList(this.element, (/** @type {Entry} */ { name }) => name, () => {
      const [swatch, text] = [create("span", { class: "swatch" }), create("span")];
      const element = create("button", { type: "button" }, swatch, text);
      const show = (/** @type {Entry} */ { name, count, cell }) => {
        swatch.style.background = `var(--${cell.fill})`;
        swatch.style.color = `var(--${cell.ink})`;
        setText(swatch, cell.label ?? "");
        setText(text, `${name} · ${number(count)}`);
        setAttributes(element, { "aria-pressed": `${name === this.#highlighted}` });
        element.onclick = () => {
          this.#highlighted = name === this.#highlighted ? "" : name;
          onChange();
        };
      };
      return { element, show };
    });
  }

  /**
   * Updates the legend and gives the look of each shard.
   * @param {TypeAllocation} type
   * @param {string[]} members Numbering all of them keeps a node's colour the same in each type.
   * @returns {(shard: number) => Cell}
   */
  prepare({ owners, counts, unused }, members) {
    const names = new Set([...members, ...counts.keys()].filter((name) => name !== null));
    /** @type {Map<string | null, Cell>} */
    const cells = new Map([...names].sort(byName).map((name, index) =>
      [name, { fill: `owner-${index % COLOURS}`, label: `${index + 1}`, ink: "on-owner" }]));
    cells.set(null, { fill: "idle", label: "×", ink: "bad" });
    const entries = [...cells].filter(([name]) => counts.has(name))
      .map(([name, cell]) => ({ name: name ?? NOBODY, count: counts.get(name) ?? 0, cell }));
    if (!entries.some(({ name }) => name === this.#highlighted)) this.#highlighted = "";
    this.#legend.show(entries);
    const dimmed = { fill: "idle" };
    return (shard) => {
      const shown = !this.#highlighted || this.#highlighted === (owners[shard] ?? NOBODY);
      return (shown && !unused.has(shard) && cells.get(owners[shard])) || dimmed;
    };
  }
}
