// A scrollable table with a message for when it is empty.

import { KeyedList, create, setAttributes, setText } from "./dom.js";

/** @import {Tone} from "./types.js" */

/**
 * @template Row
 * @typedef {object} Column
 * @property {string} title
 * @property {(row: Row) => string} text
 * @property {"number" | "id" | "clip" | "prose" | "lines" | "bar" | "badge" | "command"} [kind]
 *   A CSS class. A command is selected when it gets the focus, so that it can be copied.
 * @property {(row: Row) => string} [hint] The tooltip; by default the text, if it may be clipped.
 * @property {(row: Row) => Tone} [tone]
 * @property {(row: Row) => number} [part] The length of the bar, 0 to 1.
 * @property {(row: Row) => void} [action] Makes the cell a button.
 */

/**
 * @template Row
 * @param {Column<Row>} column
 */
function buildCell({ text, kind, hint, tone, part, action }) {
  const content = action ? create("button", { type: "button", class: "link" }) : create("span");
  if (tone && kind !== "badge") content.classList.add("state");
  if (kind === "command") {
    content.tabIndex = 0;
    content.onfocus = () => getSelection()?.selectAllChildren(content);
  }
  const tooltip = hint ?? (kind === "id" || kind === "clip" ? text : undefined);
  const show = (/** @type {Row} */ row) => {
    setText(content, text(row));
    if (tooltip) setAttributes(content, { title: tooltip(row) });
    if (tone) setAttributes(content, { "data-tone": tone(row) });
    if (part) content.style.setProperty("--part", `${Math.min(1, part(row))}`);
    if (action) content.onclick = () => action(row);
  };
  return { element: create("td", { class: kind ?? "" }, content), show };
}

/** @template Row */
export class Table {
  #body = create("tbody");
  #empty = create("p", { class: "empty" });
  #frame;
  #rows;

  /**
   * @param {HTMLElement} parent
   * @param {string} label
   * @param {(row: Row) => string} keyOf
   * @param {Column<Row>[]} columns
   */
  constructor(parent, label, keyOf, columns) {
    const titles = columns.map(({ title, kind }) =>
      create("th", { scope: "col", class: kind === "number" ? kind : "" }, title));
    const table = create("table", {}, create("thead", {}, create("tr", {}, ...titles)), this.#body);
    this.#frame = create(
      "div", { class: "scroll", tabindex: "0", role: "group", "aria-label": label }, table);
    this.#rows = new KeyedList(this.#body, keyOf, () => {
      const cells = columns.map(buildCell);
      return {
        element: create("tr", {}, ...cells.map((cell) => cell.element)),
        show: (row) => cells.forEach((cell) => cell.show(row)),
      };
    });
    parent.append(this.#frame, this.#empty);
  }

  /** @param {Row[]} rows @param {string} whenEmpty */
  show(rows, whenEmpty) {
    this.#rows.show(rows, true);
    this.#frame.hidden = this.#body.rows.length === 0 && document.activeElement !== this.#frame;
    this.#empty.hidden = rows.length > 0;
    setText(this.#empty, whenEmpty);
  }

  remove() {
    this.#frame.remove();
    this.#empty.remove();
  }
}
