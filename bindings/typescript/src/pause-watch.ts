/** Blames the end of a worker's session on a pause only if that was long and recent enough. */
export class PauseWatch {
  readonly #allowedMs: number;
  #tickedAt = performance.now();
  #resumedAt = -Infinity;
  #pausedMs = 0;

  constructor(private readonly pingMs: number, maxPauseMs: number) {
    this.#allowedMs = pingMs && Math.max(4 * pingMs, maxPauseMs);
  }

  /** Call this at least once for each ping interval. */
  tick(): void {
    const now = performance.now();
    // The silence may have begun up to one interval before the pause.
    if (now - this.#tickedAt >= this.#allowedMs - this.pingMs) {
      this.#pausedMs = Math.round(now - this.#tickedAt);
      this.#resumedAt = now;
    }
    this.#tickedAt = now;
  }

  explain(): string | undefined {
    this.tick();
    if (this.#tickedAt - this.#resumedAt >= this.#allowedMs) return undefined;
    return `this worker was paused or its event loop blocked for ${this.#pausedMs} ms, and the `
      + `node allows ${this.#allowedMs} ms of silence; raise maxPauseMs`;
  }
}
