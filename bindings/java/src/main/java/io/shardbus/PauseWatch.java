package io.shardbus;

/** Blames the end of a worker's session on a pause only if that was long and recent enough. */
final class PauseWatch {
  private final long pingMs;
  private final long allowedMs;
  private long tickedAt = Clock.now();
  private long blamedUntil = tickedAt;
  private long pausedMs;

  PauseWatch(long pingMs, long maxPauseMs) {
    this.pingMs = pingMs;
    allowedMs = pingMs == 0 ? 0 : Math.max(Session.SILENT_PINGS * pingMs, maxPauseMs);
  }

  void tick(long now) {
    // The silence may have begun up to one interval before the pause.
    if (now - tickedAt >= allowedMs - pingMs) {
      pausedMs = now - tickedAt;
      blamedUntil = now + allowedMs;
    }
    tickedAt = now;
  }

  /** Returns null if no pause is to blame. */
  String explain() {
    tick(Clock.now());
    return tickedAt >= blamedUntil ? null : "this worker was paused for " + pausedMs
        + " ms, and the node allows " + allowedMs + " ms of silence; raise Options.maxPause";
  }
}
