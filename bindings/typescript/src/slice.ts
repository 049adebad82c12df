const SLICE_MS = 2;

/**
 * The time since the event loop last read its input. Handlers that never wait would otherwise run
 * one after another, while the cancellation of their calls lies unread in the socket.
 */
export class Slice {
  #end = 0;
  #renewing = false;

  constructor(private readonly renewed: () => void) {}

  /** If this returns false, `renewed` is called once the waiting input has been read. */
  hasTime(): boolean {
    if (performance.now() < this.#end) return true;
    // Only the second immediate is sure to follow a poll.
    if (!this.#renewing) setImmediate(() => setImmediate(() => this.#renew()));
    this.#renewing = true;
    return false;
  }

  #renew(): void {
    this.#renewing = false;
    this.#end = performance.now() + SLICE_MS;
    this.renewed();
  }
}
