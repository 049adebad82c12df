// The autopilot's decisions, shard moves in progress, and the last changes of owner.

import { find, setText } from "./dom.js";
import { duration, number, plural } from "./format.js";
import { Table } from "./table.js";
import { showName, showText } from "./text.js";

/** @import {Cluster} from "./cluster.js" */
/** @import {Column} from "./table.js" */
/** @import {DatabaseMove, Decision, Move, Moves, OpenMove, PastMove} from "./types.js" */

const OPEN_ROWS_MAX = 200;

/** @param {Move | Decision} move */
const shardOf = (move) => `${showName(move.type)}:${move.shard}`;

/** @param {Moves} moves */
function describe({ open, waiting, pins, suspended, autopilot, databases }) {
  return [
    `${number(open.length)} in progress`,
    waiting > 0 && `${number(waiting)} waiting`,
    pins.length > 0 && plural(pins.length, "pin"),
    suspended && "rebalancing suspended",
    autopilot && `autopilot: ${showText(autopilot.mode)}`,
    autopilot?.paused && `paused: ${showText(autopilot.paused)}`,
    databases?.note && `databases: ${showText(databases.note)}`,
    databases?.error && showText(databases.error),
  ].filter(Boolean).join(" · ");
}

export class MovesPanel {
  /** @type {Table<OpenMove>} */
  #open;
  /** @type {Table<PastMove>} */
  #recent;
  /** @type {Table<Decision>} */
  #decisions;
  #databases = new Table(find("#moves-databases"), "Moves between databases",
    (/** @type {DatabaseMove} */ move) => showName(move.type), [
      { title: "Type", kind: "clip", text: (move) => showName(move.type) },
      { title: "Shards", kind: "number", text: (move) => number(move.shards.length) },
      { title: "From", kind: "clip", text: (move) => showName(move.from) },
      { title: "To", kind: "clip", text: (move) => showName(move.to) },
      { title: "Why", text: (move) => showText(move.why) },
      { title: "Load", kind: "number", text: (move) => number(move.load) },
      { title: "Mean", kind: "number", text: (move) => number(move.mean) },
    ]);

  /** @param {(type: string, shard: number) => void} showShard */
  constructor(showShard) {
    /** @type {Column<Move>[]} */
    const shared = [
      {
        title: "Shard",
        kind: "clip",
        text: shardOf,
        action: (move) => showShard(showName(move.type), move.shard),
      },
      { title: "From", kind: "clip", text: (move) => showName(move.from ?? "") || "–" },
      { title: "To", kind: "clip", text: (move) => showName(move.to ?? "") || "–" },
      { title: "Cause", text: (move) => showText(move.why) },
      { title: "Actor", kind: "clip", text: (move) => showName(move.actor) || "–" },
    ];
    /** @type {Column<OpenMove>} */
    const age = { title: "Running for", kind: "number", text: (move) => duration(move.for_ms) };
    /** @type {Column<PastMove>} */
    const ago = { title: "When", kind: "number", text: (move) => `${duration(move.ago_ms)} ago` };
    const changeOf = (/** @type {PastMove} */ move) =>
      JSON.stringify([shardOf(move), move.generation, move.from, move.to]);
    this.#open = new Table(find("#moves-open"), "Moves in progress", shardOf, [...shared, age]);
    this.#recent = new Table(find("#moves-recent"), "Recent moves", changeOf, [...shared, ago]);
    /** @type {Column<Decision>[]} */
    const figures = [
      { title: "Shard", kind: "clip", text: shardOf },
      { title: "Decision", text: (one) => showText(one.order) },
      { title: "Busy", kind: "number", text: (one) => `${one.busy.toFixed(2)} s/s` },
      { title: "Node level", kind: "number", text: (one) => `${one.level.toFixed(2)}×` },
      { title: "Waits", kind: "clip", text: (one) => showText(one.waits) || "–" },
    ];
    const keyOf = (/** @type {Decision} */ one) => `${one.order} ${shardOf(one)}`;
    this.#decisions = new Table(find("#moves-autopilot"), "Autopilot decisions", keyOf, figures);
  }

  /** @param {Cluster} cluster */
  show({ moves: { value, error } }) {
    const current = error ? undefined : value?.current;
    const longest = [...(current?.open ?? [])].sort((a, b) => b.for_ms - a.for_ms);
    const unknown = `Unknown: ${error || "no coordinator has answered"}.`;
    this.#open.show(longest.slice(0, OPEN_ROWS_MAX), current ? "No shard is moving." : unknown);
    this.#recent.show([...(value?.recent ?? [])].reverse(), "No move is known.");
    find("#moves-autopilot").hidden = !current?.autopilot;
    this.#decisions.show(current?.autopilot?.decisions ?? [], "Nothing to divide or merge.");
    find("#moves-databases").hidden = !current?.databases;
    this.#databases.show(current?.databases?.moves ?? [], "Nothing to move.");
    setText(find("#moves header p"), current ? describe(current) : "");
  }
}
