package io.shardbus;

/**
 * Follows the shutdown of a node up to release 0.3, which lacks the acknowledged close. Such a node
 * sends GOODBYE, answers for about two more seconds, and never says that it has finished.
 */
final class Release03Goodbye {
  private static final long ANSWERING_MS = 2000;

  private long endsAt = Clock.NEVER;

  void arrived(long now) {
    endsAt = Math.min(endsAt, now + ANSWERING_MS);
  }

  /** Whether new calls must wait for the next node. */
  boolean hasArrived() {
    return endsAt != Clock.NEVER;
  }

  boolean isOver(long now, boolean awaitsAnswers) {
    return now >= endsAt || !awaitsAnswers;
  }
}
