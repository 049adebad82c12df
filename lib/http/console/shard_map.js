// The shard map panel: which type and shard are selected, and what is known of that shard.

import { find, findAs, optionList, setAttributes, setText } from "./dom.js";
import { number, percent } from "./format.js";
import { MapByLoad } from "./map_by_load.js";
import { MapByOwner } from "./map_by_owner.js";
import { ShardGrid } from "./shard_grid.js";
import { showName } from "./text.js";

/** @import {Cluster} from "./cluster.js" */
/** @import {ShardLoad} from "./types.js" */

// Of how many shards the load is requested. The larger is the most that a node reports.
const SHARDS_BY_OWNER = 256;
const SHARDS_BY_LOAD = 8192;

export class ShardMapPanel {
  #cluster;
  #select = findAs("#map-type", HTMLSelectElement);
  #input = findAs("#map-shard", HTMLInputElement);
  #loadMode = findAs("#map-mode [value=load]", HTMLInputElement);
  #canvas = findAs("#map-grid", HTMLCanvasElement);
  #options = optionList(this.#select);
  #byOwner = new MapByOwner(() => this.#choose(this.#type, this.#shard));
  #byLoad = new MapByLoad();
  #grid = new ShardGrid(this.#canvas, find("#map-cursor"),
    (shard) => this.#choose(this.#type, shard), (shard) => this.#hover(shard));
  #type = "";
  #shard = 0;
  /** Until something is chosen, the map opens on the first busy shard that it sees. */
  #chosen = false;
  /** @type {number | undefined} */
  #hovered;
  /** @type {Map<number, ShardLoad>} */
  #loads = new Map();

  /** @param {Cluster} cluster */
  constructor(cluster) {
    this.#cluster = cluster;
    this.#select.addEventListener("change", () => this.#choose(this.#select.value, 0));
    find("#map-mode").addEventListener("change", () => this.#choose(this.#type, this.#shard));
    this.#input.addEventListener("input", () => {
      if (this.#input.value !== "" && this.#input.validity.valid) {
        this.#choose(this.#type, this.#input.valueAsNumber);
      }
    });
    addEventListener("resize", () => this.show());
  }

  /** @param {string} type In the form of `showName`. @param {number} shard */
  open(type, shard) {
    this.#choose(type, shard);
    this.#canvas.focus({ preventScroll: true });
    find("#map").scrollIntoView({ block: "center" });
  }

  show() {
    const { allocation, members, traffic: { value: traffic } } = this.#cluster;
    this.#settleSelection();
    const type = allocation.types.get(this.#type);
    find("#map-empty").hidden = Boolean(type);
    find("#map-body").hidden = find("#map .controls").hidden = !type;
    if (!type) return;

    const byLoad = this.#loadMode.checked;
    this.#cluster.shardsWanted = byLoad ? SHARDS_BY_LOAD : SHARDS_BY_OWNER;
    this.#loads = new Map(traffic?.shards.filter((load) => showName(load.type) === this.#type)
      .map((load) => [load.shard, load]));
    this.#byLoad.element.hidden = !byLoad;
    this.#byOwner.element.hidden = byLoad;
    const complete = traffic?.truncated === false && traffic.missing.length === 0;
    const cellOf = byLoad
      ? this.#byLoad.prepare(this.#loads, traffic?.shards.at(0)?.rate ?? 0, complete)
      : this.#byOwner.prepare(type, members.map((member) => showName(member.name)));
    this.#grid.draw(type.owners.map((_, shard) => cellOf(shard)), this.#shard);

    setAttributes(this.#input, { max: type.owners.length - 1 });
    if (document.activeElement !== this.#input) this.#input.value = `${this.#shard}`;
    setAttributes(this.#canvas, {
      "aria-valuemax": type.owners.length - 1,
      "aria-valuenow": this.#shard,
      "aria-valuetext": this.#describe(this.#shard),
    });
    this.#hover(this.#hovered);
  }

  #settleSelection() {
    const { types } = this.#cluster.allocation;
    const busiest = this.#cluster.traffic.value?.shards.at(0);
    if (!this.#chosen && busiest && types.has(showName(busiest.type))) {
      [this.#type, this.#shard, this.#chosen] = [showName(busiest.type), busiest.shard, true];
    }
    const names = [...types.keys()];
    if (!types.has(this.#type) && names.length > 0) [this.#type, this.#shard] = [names[0], 0];
    this.#options.show(names);
    // Assigning would disturb a list that is open.
    if (this.#select.value !== this.#type) this.#select.value = this.#type;
  }

  /** @param {string} type @param {number} shard */
  #choose(type, shard) {
    [this.#type, this.#shard, this.#chosen, this.#hovered] = [type, shard, true, undefined];
    this.show();
  }

  /** @param {number | undefined} shard */
  #hover(shard) {
    this.#hovered = shard;
    setText(find("#map-detail"), this.#describe(shard ?? this.#shard));
  }

  /** @param {number} shard */
  #describe(shard) {
    const { allocation, traffic: { value: traffic } } = this.#cluster;
    const type = allocation.types.get(this.#type);
    if (type?.unused.has(shard)) return `${this.#type}:${shard} is not in use`;
    const owner = type?.owners[shard];
    const place = `${this.#type}:${shard} ${owner ? `on ${owner}` : "has no owner"}`;
    const load = this.#loads.get(shard);
    if (load) {
      const share = `${percent(load.share)} of all`;
      return `${place} · ${number(load.rate)}/s · ${share} · ${number(load.queued)} queued`;
    }
    if (!traffic || (owner && traffic.missing.includes(owner))) return `${place} · load unknown`;
    const least = traffic.shards.at(-1)?.rate ?? 0;
    return `${place} · ${traffic.truncated ? `at most ${number(least)}/s` : "idle"}`;
  }
}
