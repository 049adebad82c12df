import type { Activation } from "./activation.js";
import type { Reports } from "./reports.js";
import type { Turn } from "./turn.js";
import { unowned } from "./work.js";

/** After so long, handlers pause so that input, such as the recall of their calls, can be read. */
const SLICE_MS = 2;
const SLOW_MS = 1;
const DECAY = 0.5;

/**
 * The event loop as the worker's only slot (lib/wire/SLOTS.md). A turn holds it until it ends, or
 * waits for more than promises that are already settled. No other turn starts meanwhile, so a
 * handler's time is its own. Consecutive turns need no trip through the event loop.
 */
export class Slot {
  readonly #ready: Activation[] = [];
  /** Newest first, before the others. A stop brings too many to insert each at the front. */
  readonly #urgent: Activation[] = [];
  readonly #peakMs = new Map<object, number>(); // for which each method has lately held it
  #current?: Activation;
  #holder?: Turn;
  #now = 0;
  #sliceEnd = 0;
  #awake = false; // `#work` is running, or will be called
  #looping = false;
  #watching = false;

  constructor(private readonly reports: Reports) {}

  /** Has the activation's turns started later, as far as they can. A handoff is `urgent`. */
  request(activation: Activation, urgent: boolean): void {
    if (urgent) this.#urgent.push(activation);
    else if (!activation.inLine) this.#ready.push(activation);
    activation.inLine = true;
    if (!this.#awake) unowned(this.#wake);
  }

  /** Returns how long the turn took. Call `proceed` once it is reported. */
  ended(turn: Turn): number {
    this.#now = performance.now();
    if (turn === this.#holder) this.#learn(turn);
    return this.#now - turn.began;
  }

  proceed(after: Turn): void {
    if (after !== this.#holder) return;
    this.#holder = undefined;
    if (!this.#looping) this.#work();
  }

  /** Turns start in a microtask, so that the next tick follows all their promise callbacks. */
  readonly #wake = (): void => {
    this.#awake = true;
    void Promise.resolve().then(() => {
      this.#now = performance.now();
      this.#work();
    });
  };

  #work(): void {
    this.#looping = true;
    while (!this.#holder && this.#now < this.#sliceEnd
        && (this.#current ??= this.#urgent.pop() ?? this.#ready.shift())) {
      this.#step(this.#current);
    }
    this.#looping = false;
    if (this.#holder) {
      if (!this.#watching) process.nextTick(this.#releaseHolder);
      this.#watching = true;
      return;
    }
    this.reports.flushSoon();
    if (this.#current) this.#ready.push(this.#current);
    this.#current = undefined;
    this.#awake = this.#urgent.length + this.#ready.length > 0;
    // Only the second immediate is sure to follow a poll.
    if (this.#awake) setImmediate(() => setImmediate(this.#renew));
  }

  #step(activation: Activation): void {
    const turn = activation.next(this.#now);
    if (!turn) {
      activation.releaseQueued();
      activation.inLine = false;
      this.#current = undefined;
      return;
    }
    // Nothing can be sent while a handler computes.
    if ((this.#peakMs.get(turn.code) ?? SLOW_MS) >= SLOW_MS) {
      this.reports.flush();
      this.#now = performance.now();
    }
    turn.began = this.#now;
    this.#holder = turn;
    activation.startNext();
  }

  /** The first turn of a slice must start even if the process is paused just before it. */
  readonly #renew = (): void => {
    void Promise.resolve().then(() => {
      this.#now = performance.now();
      this.#sliceEnd = this.#now + SLICE_MS;
      this.#work();
    });
  };

  readonly #releaseHolder = (): void => {
    const turn = this.#holder;
    this.#watching = false;
    if (!turn) return;
    this.#now = performance.now();
    this.#holder = undefined;
    this.#learn(turn);
    this.reports.release(turn, this.#now - turn.began);
    this.#wake();
  };

  #learn({ code, began }: Turn): void {
    const before = this.#peakMs.get(code);
    const peak = Math.max(this.#now - began, DECAY * (before ?? 0));
    if (before !== 0 || peak >= SLOW_MS) this.#peakMs.set(code, peak < SLOW_MS ? 0 : peak);
  }
}
