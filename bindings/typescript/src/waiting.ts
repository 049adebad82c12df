const LISTENERS = new WeakMap<AbortSignal, Set<() => void>>();

/** Returns a function that stops listening. Node warns if a signal has over ten listeners. */
export function onAbort(signal: AbortSignal, listener: () => void): () => void {
  const listeners = LISTENERS.get(signal) ?? new Set();
  if (!LISTENERS.has(signal)) {
    LISTENERS.set(signal, listeners);
    // Newest first: withdrawing the head of a queue sends what is behind it.
    signal.addEventListener("abort", () => [...listeners].reverse().forEach((each) => each()));
  }
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** Settles like `promise`, unless the signal aborts or the time ends; then with `late()`. */
export async function within<Result>(
  promise: Promise<Result>, timeoutMs: number, signal: AbortSignal | undefined, late: () => Result,
): Promise<Result> {
  signal?.throwIfAborted();
  const { promise: interrupted, resolve: interrupt } = Promise.withResolvers<void>();
  const timer = setTimeout(interrupt, timeoutMs);
  const unlisten = signal && onAbort(signal, interrupt);
  try {
    const finished = await Promise.race([promise.then((value) => ({ value })), interrupted]);
    if (finished) return finished.value;
    signal?.throwIfAborted();
    return late();
  } finally {
    clearTimeout(timer);
    unlisten?.();
  }
}

/** A condition variable. Waiters are checked in their order of arrival. */
export class Condition {
  readonly #waiters = new Set<() => void>();

  notify(): void {
    if (this.#waiters.size) for (const waiter of this.#waiters) waiter();
  }

  /** Resolves to false at the timeout. `holds` is not called again once it has returned true. */
  async until(holds: () => boolean, timeoutMs: number, signal?: AbortSignal): Promise<boolean> {
    signal?.throwIfAborted();
    if (holds()) return true;
    let met = false;
    let waiter!: () => void;
    const woken = new Promise<boolean>((done) => waiter = () => {
      if (!met && !signal?.aborted && (met = holds())) done(true);
    });
    this.#waiters.add(waiter);
    try {
      return await within(woken, timeoutMs, signal, () => met);
    } finally {
      this.#waiters.delete(waiter);
    }
  }
}
