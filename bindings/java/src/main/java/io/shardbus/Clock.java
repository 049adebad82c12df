package io.shardbus;

/** Monotonic time in milliseconds. */
final class Clock {
  static final long NEVER = Long.MAX_VALUE / 2;

  private static final long START = System.nanoTime();

  private Clock() {}

  static long now() {
    return (System.nanoTime() - START) / 1_000_000;
  }
}
