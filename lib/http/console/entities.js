// Lists and filters the stored entities of a type. That is a scan, so it is never polled.

import { get, reasonOf } from "./api.js";
import { find, findAs, setText } from "./dom.js";
import { Table } from "./table.js";
import { showName, showText } from "./text.js";

/** @import {Cluster} from "./cluster.js" */
/** @import {EntityPage, EntityRow} from "./types.js" */
/** @typedef {{type: string, where: string, order_by: string, descending: string}} Listing */

export class EntitiesPanel {
  /** @type {Table<EntityRow>} */
  #table;
  /** @type {Listing | undefined} */
  #listing;
  /** @type {string | null} */
  #next = null;
  #reads = 0;

  /** @param {(type: string, id: string) => void} lookUp */
  constructor(lookUp) {
    const idOf = (/** @type {EntityRow} */ row) => showName(row.id);
    this.#table = new Table(find("#entities"), "Entities", idOf, [
      {
        title: "Id",
        kind: "id",
        text: (row) => idOf(row) || "(empty)",
        action: (row) => lookUp(this.#listing?.type ?? "", idOf(row)),
      },
      { title: "View", kind: "lines", text: (row) => showText(row.view) },
    ]);
    this.#table.show([], "Name a durable type.");
    find("#entities-form").addEventListener("submit", (event) => {
      event.preventDefault();
      const input = (/** @type {string} */ name) => findAs(`#entities-${name}`, HTMLInputElement);
      this.#listing = {
        type: input("type").value,
        where: showName(findAs("#entities-where", HTMLTextAreaElement).value),
        order_by: showName(input("order").value),
        descending: `${input("descending").checked}`,
      };
      void this.#read("");
    });
    find("#entities-next").addEventListener("click", () => void this.#read(this.#next ?? ""));
  }

  /** @param {Cluster} cluster */
  show({ isAdmin }) {
    setText(find("#entities header p"),
      isAdmin ? "Activates nothing" : "Needs the admin token, or shardbusctl query");
  }

  /** @param {string} after */
  async #read(after) {
    const number = ++this.#reads;
    this.#present({ rows: [], next: null }, "Reading…");
    try {
      /** @type {EntityPage} */
      let page = { rows: [], next: after };
      // A page may be empty although more follow.
      while (page.rows.length === 0 && page.next !== null && number === this.#reads) {
        page = await get("entities", { ...this.#listing, after: page.next });
      }
      if (number === this.#reads) this.#present(page, "No entity matches.");
    } catch (error) {
      const why = `Listing failed: ${reasonOf(error)}`;
      if (number === this.#reads) this.#present({ rows: [], next: null }, why);
    }
  }

  /** @param {EntityPage} page @param {string} whenEmpty */
  #present({ rows, next }, whenEmpty) {
    this.#next = next;
    this.#table.show(rows, whenEmpty);
    find("#entities-next").hidden = next === null;
  }
}
