// One square per shard on a canvas, with a cursor for pointer and keyboard.

import { colour } from "./theme.js";

/**
 * @typedef {object} Cell
 * @property {string} fill The name of a colour in theme.css.
 * @property {string} [label] Drawn if the square is large enough.
 * @property {string} [ink] The colour of the label.
 */

const HEIGHT = 260;
const SIZE_MIN = 2;
const SIZE_MAX = 32;
const LABEL_SIZE_MIN = 14;

/** The largest squares with which all shards fit. @param {number} count @param {number} width */
function arrange(count, width) {
  for (let size = SIZE_MAX; ; --size) {
    const columns = Math.max(1, Math.floor(width / size));
    const rows = Math.ceil(count / columns);
    if (rows * size <= HEIGHT || size === SIZE_MIN) return { size, columns, rows };
  }
}

export class ShardGrid {
  #canvas;
  #marker;
  #layout = { size: 1, columns: 1, rows: 0 };
  /** What is on the canvas. @type {Cell[]} */
  #cells = [];
  /** Everything but the cells that the picture depends on. */
  #setting = "";
  #cursor = 0;

  /**
   * @param {HTMLCanvasElement} canvas
   * @param {HTMLElement} marker Is laid over the square at the cursor.
   * @param {(shard: number) => void} onSelect
   * @param {(shard: number | undefined) => void} onHover
   */
  constructor(canvas, marker, onSelect, onHover) {
    this.#canvas = canvas;
    this.#marker = marker;
    canvas.addEventListener("click", (event) => onSelect(this.#shardAt(event) ?? this.#cursor));
    canvas.addEventListener("pointermove", (event) => onHover(this.#shardAt(event)));
    canvas.addEventListener("pointerleave", () => onHover(undefined));
    canvas.addEventListener("keydown", (event) => {
      const step = this.#stepOf(event.key);
      if (step === undefined || event.altKey) return;
      event.preventDefault();
      onSelect(Math.max(0, Math.min(this.#cells.length - 1, this.#cursor + step)));
    });
  }

  /** Paints only the squares that have changed. @param {Cell[]} cells @param {number} cursor */
  draw(cells, cursor) {
    const pen = this.#canvas.getContext("2d");
    if (!pen) return;
    this.#layout = arrange(cells.length, this.#canvas.parentElement?.clientWidth ?? 0);
    const setting = JSON.stringify([this.#layout, cells.length, devicePixelRatio, colour("idle")]);
    if (setting !== this.#setting) this.#reset(pen);
    /** @type {Record<string, string>} */
    const colours = {};
    const resolve = (/** @type {string} */ name) => (colours[name] ||= colour(name));
    cells.forEach((cell, shard) => {
      const old = this.#cells.at(shard);
      const same = old?.fill === cell.fill && old.label === cell.label;
      if (!same) this.#paint(pen, shard, cell, resolve);
    });
    [this.#cells, this.#setting, this.#cursor] = [cells, setting, cursor];
    const [left, top] = this.#cornerOf(cursor).map((pixels) => `${pixels}px`);
    Object.assign(this.#marker.style, { left, top, width: `${this.#side}px` });
  }

  /** The edge of a square, without the gap to the next. */
  get #side() {
    const { size } = this.#layout;
    return size - (size >= LABEL_SIZE_MIN ? 2 : Number(size >= 5));
  }

  /** @param {CanvasRenderingContext2D} pen */
  #reset(pen) {
    const { size, columns, rows } = this.#layout;
    this.#cells = [];
    this.#canvas.style.width = `${columns * size}px`;
    this.#canvas.width = Math.round(columns * size * devicePixelRatio);
    this.#canvas.height = Math.round(rows * size * devicePixelRatio);
    pen.scale(devicePixelRatio, devicePixelRatio);
    pen.font = `${Math.min(11, size / 2 + 1)}px system-ui, sans-serif`;
    pen.textAlign = "center";
    pen.textBaseline = "middle";
  }

  /**
   * @param {CanvasRenderingContext2D} pen
   * @param {number} shard
   * @param {Cell} cell
   * @param {(name: string) => string} resolve
   */
  #paint(pen, shard, { fill, label, ink }, resolve) {
    const side = this.#side;
    const [x, y] = this.#cornerOf(shard);
    pen.fillStyle = resolve(fill);
    pen.fillRect(x, y, side, side);
    if (label && ink && this.#layout.size >= LABEL_SIZE_MIN) {
      pen.fillStyle = resolve(ink);
      pen.fillText(label, x + side / 2, y + side / 2 + 1, side);
    }
  }

  /** @param {number} shard */
  #cornerOf(shard) {
    const { size, columns } = this.#layout;
    return [(shard % columns) * size, Math.floor(shard / columns) * size];
  }

  /** @param {MouseEvent} event */
  #shardAt({ offsetX, offsetY }) {
    const { size, columns } = this.#layout;
    const column = Math.min(columns - 1, Math.floor(offsetX / size));
    const shard = Math.floor(offsetY / size) * columns + column;
    return shard >= 0 && shard < this.#cells.length ? shard : undefined;
  }

  /** @param {string} key */
  #stepOf(key) {
    const { columns } = this.#layout;
    return {
      ArrowLeft: -1, ArrowRight: 1, ArrowUp: -columns, ArrowDown: columns,
      PageUp: -10 * columns, PageDown: 10 * columns, Home: -Infinity, End: Infinity,
    }[key];
  }
}
