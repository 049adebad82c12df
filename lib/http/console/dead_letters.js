// The stored messages that were given up, oldest first.

import { find, setText } from "./dom.js";
import { duration } from "./format.js";
import { Table } from "./table.js";
import { showName, showText } from "./text.js";

/** @import {Cluster} from "./cluster.js" */
/** @import {LetterPages} from "./letter_pages.js" */
/** @import {Letter} from "./types.js" */

/** @param {Letter} letter */
function errorOf({ error, text, payload }) {
  return showText(error) + (text ? `: ${showText(text)}` : "") +
    (payload ? `\nPayload: ${showText(payload)}` : "");
}

export class DeadLettersPanel {
  /** @type {Table<Letter>} */
  #table;

  /** @param {LetterPages} pages @param {(type: string, id: string) => void} lookUp */
  constructor(pages, lookUp) {
    const keyOf = (/** @type {Letter} */ row) => row.number;
    this.#table = new Table(find("#letters"), "Dead letters", keyOf, [
      { title: "Number", text: keyOf },
      {
        title: "Age",
        kind: "number",
        text: (row) => duration(Math.max(0, Date.now() - row.time_ms)),
      },
      {
        title: "From",
        kind: "id",
        text: (row) => `${showName(row.sender_type)}/${showName(row.sender_id)}`,
        action: (row) => lookUp(showName(row.sender_type), showName(row.sender_id)),
      },
      {
        title: "To",
        kind: "id",
        text: (row) => `${showName(row.type)}/${showName(row.id)}`,
        action: (row) => lookUp(showName(row.type), showName(row.id)),
      },
      { title: "Method", kind: "clip", text: (row) => showName(row.method) },
      { title: "Error", kind: "lines", text: errorOf },
    ]);
    find("#letters-first").addEventListener("click", () => pages.first());
    find("#letters-next").addEventListener("click", () => pages.next());
  }

  /** @param {Cluster} cluster */
  show({ letters: { page, error }, storeNode, isAdmin }) {
    const rows = page?.letters ?? [];
    const unread = storeNode ? "They have not been read yet." : "No member has reported a store.";
    this.#table.show(rows, page ? "There are no dead letters." : unread);
    const note = isAdmin || rows.length === 0
      ? "Oldest first"
      : "Texts and payloads need the admin token, or shardbusctl dead-letters";
    setText(find("#letters header p"), error ? `Reading failed: ${error}` : note);
    find("#letters-next").hidden = !page?.next;
  }
}
