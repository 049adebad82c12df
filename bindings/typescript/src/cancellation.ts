/** Whether anybody still waits for a turn. Only a method that has opted in is told. */
export class Cancellation {
  requested = false;
  #controller?: AbortController; // most turns need none

  constructor(readonly optedIn: boolean) {}

  get signal(): AbortSignal {
    return this.#control().signal;
  }

  request(): void {
    this.requested = true;
    if (this.optedIn) this.#control().abort();
  }

  /** Whether a handler threw this because of the signal. Node's own functions wrap its reason. */
  explains(error: unknown): boolean {
    const seen = new Set<unknown>();
    for (let next = error; next instanceof Error && !seen.has(next); next = next.cause) {
      if (next.name === "AbortError") return this.optedIn && this.requested;
      seen.add(next);
    }
    return false;
  }

  #control(): AbortController {
    return this.#controller ??= new AbortController();
  }
}
