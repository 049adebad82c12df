// The busiest against the mean over the last minutes. The node keeps no series; this does.

import { create, setAttributes, setText } from "./dom.js";
import { clock, compact, number } from "./format.js";

/** @typedef {{time: number, name: string, busiest: number, mean: number}} Sample */

const SPAN_MIN_MS = 60000;
const SPAN_MAX_MS = 600000;
// The line is interrupted where samples are further apart: nothing was measured there.
const GAP_MS = 5000;
const MARGIN = { left: 44, right: 4, top: 8, bottom: 20 };

/**
 * @template {keyof SVGElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Record<string, string | number>} attributes
 */
function shape(tag, attributes, text = "") {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  setAttributes(element, attributes);
  element.textContent = text;
  return element;
}

/** The round value at the top of the axis. @param {number} highest */
function ceiling(highest) {
  const unit = 10 ** Math.floor(Math.log10(Math.max(1, highest)));
  return unit * ([1, 2, 3, 4, 6, 8].find((step) => step * unit >= highest) ?? 10);
}

export class Chart {
  /** @type {Sample[]} */
  #samples = [];
  /** The sample under the pointer or chosen by key. @type {Sample | undefined} */
  #chosen;
  #plot = shape("svg", { class: "chart", tabindex: 0, role: "img" });
  #busiest = create("span", { class: "key" }, "Busiest");
  #mean = create("span", { class: "key mean" }, "Mean");
  #note = create("span", { class: "quiet" });

  /** @param {HTMLElement} panel */
  constructor(panel) {
    const legend = create("p", { class: "legend" }, this.#busiest, this.#mean, this.#note);
    panel.append(create("div", { class: "body" }, legend, this.#plot));
    new ResizeObserver(() => this.#draw()).observe(panel);
    this.#plot.addEventListener("pointermove", (event) => this.#point(event));
    this.#plot.addEventListener("keydown", (event) => this.#step(event));
    for (const event of ["pointerleave", "blur"]) {
      this.#plot.addEventListener(event, () => this.#choose(undefined));
    }
  }

  /** Ignores a sample that it already has. @param {Sample} sample */
  add(sample) {
    if (sample.time === this.#samples.at(-1)?.time) return;
    const isRecent = (/** @type {Sample} */ { time }) =>
      time < sample.time && time >= sample.time - SPAN_MAX_MS;
    this.#samples = [...this.#samples.filter(isRecent), sample];
    this.#draw();
  }

  /** @param {Sample | undefined} sample */
  #choose(sample) {
    this.#chosen = sample;
    this.#draw();
  }

  /** @param {PointerEvent} event */
  #point(event) {
    const { x } = this.#scales();
    const at = event.clientX - this.#plot.getBoundingClientRect().left;
    this.#choose(this.#samples.find((sample) => x(sample.time) >= at));
  }

  /** @param {KeyboardEvent} event */
  #step(event) {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (!step || event.altKey) return;
    event.preventDefault();
    const index = this.#chosen ? this.#samples.indexOf(this.#chosen) : this.#samples.length - 1;
    this.#choose(this.#samples[Math.max(0, index + step)]);
  }

  #scales() {
    const { width, height } = this.#plot.getBoundingClientRect();
    const end = this.#samples.at(-1)?.time ?? 0;
    const age = end - (this.#samples[0]?.time ?? 0);
    const span = Math.max(1, Math.ceil(age / SPAN_MIN_MS)) * SPAN_MIN_MS;
    const top = ceiling(Math.max(...this.#samples.map((sample) => sample.busiest), 1));
    const [right, bottom] = [width - MARGIN.right, height - MARGIN.bottom];
    return {
      end, span, top,
      x: (/** @type {number} */ time) => right - ((end - time) / span) * (right - MARGIN.left),
      y: (/** @type {number} */ rate) => bottom - (rate / top) * (bottom - MARGIN.top),
    };
  }

  #draw() {
    const { end, span, top, x, y } = this.#scales();
    const axes = [0, top / 2, top].flatMap((rate) => [
      shape("path", { class: "grid", d: `M${x(end - span)} ${y(rate)}H${x(end)}` }),
      shape("text", { x: MARGIN.left - 8, y: y(rate) + 4, "text-anchor": "end" }, compact(rate)),
    ]);
    axes.push(
      shape("text", { x: x(end - span), y: y(0) + 16 }, `${span / 60000} min earlier`),
      shape("text", { x: x(end), y: y(0) + 16, "text-anchor": "end" }, end ? clock(end) : ""));
    const lines = /** @type {const} */ (["busiest", "mean"]).map((line) => {
      const points = this.#samples.map((sample, index) => {
        const joined = index > 0 && sample.time - this.#samples[index - 1].time < GAP_MS;
        return `${joined ? "L" : "M"}${x(sample.time).toFixed(1)} ${y(sample[line]).toFixed(1)}h0`;
      });
      return shape("path", { class: line, d: points.join("") });
    });
    if (this.#chosen) {
      lines.push(shape("path", { class: "cursor", d: `M${x(this.#chosen.time)} 0V${y(0)}` }));
    }
    this.#plot.replaceChildren(...axes, ...lines);
    this.#describe(this.#chosen ?? this.#samples.at(-1));
  }

  /** @param {Sample | undefined} sample */
  #describe(sample) {
    if (sample) {
      const idle = sample.busiest === 0 || sample.mean === 0;
      const ratio = idle ? "no messages" : `${number(sample.busiest / sample.mean)}× the mean`;
      const name = idle ? "" : ` (${sample.name})`;
      setText(this.#busiest, `Busiest ${number(sample.busiest)}/s${name}`);
      setText(this.#mean, `Mean ${number(sample.mean)}/s`);
      setText(this.#note, ratio + (this.#chosen ? ` at ${clock(sample.time)}` : ""));
    }
    const words = [this.#busiest, this.#mean, this.#note].map((part) => part.textContent);
    setAttributes(this.#plot, { "aria-label": words.join(", ") });
  }
}
