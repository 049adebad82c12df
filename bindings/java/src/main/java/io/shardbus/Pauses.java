package io.shardbus;

import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/** The waits between attempts. None of them outlasts its client or worker. Thread-safe. */
final class Pauses {
  private final Set<CompletableFuture<Void>> open = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;

  /** Returns the advised time, or 0, and a random part that never uses up the rest of the time. */
  static long advisedMs(ShardbusException error, long deadline) {
    long advice = error.retryAfter().orElse(Duration.ZERO).toMillis();
    long spare = Math.max(0, Math.min(advice, deadline - Clock.now() - advice));
    return advice + ThreadLocalRandom.current().nextLong(spare / 2 + 1);
  }

  /** The attempt must not block. */
  void after(long ms, Runnable attempt) {
    CompletableFuture<Void> pause = new CompletableFuture<>();
    open.add(pause);
    pause.thenRun(() -> {
      open.remove(pause);
      attempt.run();
    });
    pause.completeOnTimeout(null, closed ? 0 : ms, TimeUnit.MILLISECONDS);
  }

  void close() {
    closed = true;
    open.forEach(pause -> pause.complete(null));
  }
}
