// Finds the shard, owner and activity of one entity, and keeps them current.

import { get, reasonOf } from "./api.js";
import { KeyedList, create, find, findAs, optionList, setText } from "./dom.js";
import { number } from "./format.js";
import { hexOf, parseName, showName, showText } from "./text.js";

/** @import {Cluster} from "./cluster.js" */
/** @import {Poller} from "./poller.js" */
/** @typedef {{type: string, id: string}} Query */
/** @typedef {[name: string, value: string]} Fact */
/** @typedef {{message: string, facts: Fact[]}} Answer */

/** @param {Query} query @returns {Promise<Answer>} */
async function ask({ type, id }) {
  const entity = { type, id_hex: parseName(id).map(hexOf).join("") };
  /** @type {Fact[]} */
  const facts = [["Type", showText(type)], ["Id", showText(id) || "(empty)"]];
  try {
    const { shard, shard_count: count, owner, tag, hash, why } = await get("where", entity);
    if (shard === undefined) return { message: `Not found: ${showText(why)}.`, facts };
    facts.push(["Shard", `${shard} of ${count}`], ["Hash", showText(hash)]);
    if (showName(tag) !== showText(id)) facts.push(["Hashed part", showName(tag)]);
    if (!owner || owner.endsWith(" (gone)")) {
      return { message: `The shard has no owner: ${showText(why)}.`, facts };
    }
    const node = showName(owner);
    facts.push(["Owner", node]);
    const { active, queued, running } = await get("entity", { ...entity, node });
    facts.push(["Messages", `${number(queued)} queued, ${number(running)} running`]);
    return { message: active ? `Active on ${node}.` : `Not active on ${node}.`, facts };
  } catch (error) {
    return { message: `Lookup failed: ${reasonOf(error)}`, facts };
  }
}

export class LookupPanel {
  #type = findAs("#lookup-type", HTMLInputElement);
  #id = findAs("#lookup-id", HTMLInputElement);
  #types = optionList(find("#lookup-types"));
  #facts = new KeyedList(find("#lookup-result"), (/** @type {Fact} */ [name]) => name, () => {
    const [term, definition] = [create("dt"), create("dd", { class: "id" })];
    const show = (/** @type {Fact} */ [name, value]) => {
      setText(term, name);
      setText(definition, value);
    };
    return { element: create("div", {}, term, definition), show };
  });
  /** @type {Query | undefined} */
  #query;

  /** @param {Poller} poller */
  constructor(poller) {
    find("#lookup-form").addEventListener("submit", (event) => {
      event.preventDefault();
      this.#submit();
    });
    poller.feed(2000, () => this.#refresh(), () => this.#query !== undefined);
  }

  /** @param {Cluster} cluster */
  show({ allocation }) {
    this.#types.show([...allocation.types.keys()]);
  }

  /** Both are in the form of `showName`. @param {string} type @param {string} id */
  open(type, id) {
    this.#type.value = type;
    this.#id.value = id;
    this.#id.focus({ preventScroll: true });
    find("#lookup").scrollIntoView({ block: "center" });
    this.#submit();
  }

  #submit() {
    this.#query = { type: this.#type.value, id: this.#id.value };
    this.#present({ message: "Looking up…", facts: [] });
    void this.#refresh();
  }

  async #refresh() {
    const query = this.#query;
    const answer = query && (await ask(query));
    if (answer && query === this.#query) this.#present(answer);
  }

  /** @param {Answer} answer */
  #present({ message, facts }) {
    setText(find("#lookup-message"), message);
    this.#facts.show(facts);
  }
}
