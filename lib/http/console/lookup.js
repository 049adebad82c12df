// Finds the shard, owner and activity of one entity, and keeps them current. Its stored state is
// read once per lookup, because each read is audited.

import { get, reasonOf } from "./api.js";
import { KeyedList, create, find, findAs, optionList, setText } from "./dom.js";
import { clock, number, plural } from "./format.js";
import { hexOf, parseName, showName, showText } from "./text.js";

/** @import {Cluster} from "./cluster.js" */
/** @import {Poller} from "./poller.js" */
/** @typedef {{type: string, id: string}} Query */
/** @typedef {[name: string, value: string]} Fact */
/** @typedef {{message: string, facts: Fact[]}} Answer */

/** @param {Query} query */
const parametersOf = ({ type, id }) => ({ type, id_hex: parseName(id).map(hexOf).join("") });

/** @param {Query} query @param {Cluster} cluster @returns {Promise<Fact[]>} */
async function readStored(query, { storeNode: node, isAdmin }) {
  if (!node) return [];
  if (!isAdmin) return [["Stored", "Needs the admin token, or shardbusctl state"]];
  try {
    const stored = await get("state", { ...parametersOf(query), node });
    const { revision, outbox, reminders, state, has_later_events: behind } = stored;
    if (state === null && !behind && outbox + reminders === 0) return [["Stored", "Nothing"]];
    /** @type {Fact} */
    const summary = ["Stored", `Revision ${revision}, ${plural(outbox, "outbox message")}, ` +
      `${plural(reminders, "reminder")} (read at ${clock(Date.now())})`];
    if (state === null) return [summary];
    const title = behind ? `Snapshot at ${stored.state_revision}` : "State";
    return [summary, ["Version", `${stored.state_version}`], [title, showText(state)]];
  } catch (error) {
    return [["Stored", `Reading failed: ${reasonOf(error)}`]];
  }
}

/** @param {Query} query @param {Cluster} cluster @returns {Promise<Answer>} */
async function ask({ type, id }, { unhosted }) {
  const entity = parametersOf({ type, id });
  /** @type {Fact[]} */
  const facts = [["Type", showText(type)], ["Id", showText(id) || "(empty)"]];
  if (unhosted.value?.includes(type)) return { message: `No worker hosts ${type}.`, facts };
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
  /** @type {Answer} */
  #answer = { message: "", facts: [] };
  /** @type {Fact[]} */
  #stored = [];
  #cluster;

  /** @param {Poller} poller @param {Cluster} cluster */
  constructor(poller, cluster) {
    this.#cluster = cluster;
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
    this.#stored = [];
    this.#present({ message: "Looking up…", facts: [] });
    void this.#readAll(this.#query);
  }

  /** The store comes last, so that a slow one hides nothing else. @param {Query} query */
  async #readAll(query) {
    await this.#refresh();
    const stored = await readStored(query, this.#cluster);
    if (query !== this.#query) return;
    this.#stored = stored;
    this.#present(this.#answer);
  }

  async #refresh() {
    const query = this.#query;
    const answer = query && (await ask(query, this.#cluster));
    if (answer && query === this.#query) this.#present(answer);
  }

  /** @param {Answer} answer */
  #present(answer) {
    this.#answer = answer;
    setText(find("#lookup-message"), answer.message);
    this.#facts.show([...answer.facts, ...this.#stored]);
  }
}
