package io.shardbus;

/**
 * Lets the node send one window ahead, while unfinished turns stay within a backlog. Credit follows
 * arrivals, because suspended turns must not hold back the calls that they wait for.
 */
final class InboundCredit {
  static final long WINDOW_COUNT = 1024;
  static final long WINDOW_BYTES = 8 << 20;

  private static final long BACKLOG_COUNT = 32_768;
  private static final long BACKLOG_BYTES = 64 << 20;

  private final Session session;
  private long receivedCount;
  private long receivedBytes;
  private long openCount;
  private long openBytes;
  private long grantedCount = WINDOW_COUNT;
  private long grantedBytes = WINDOW_BYTES;

  InboundCredit(Session session) {
    this.session = session;
  }

  void received(int size) {
    receivedCount++;
    receivedBytes += size;
    openCount++;
    openBytes += size;
    grant();
  }

  void finished(int size) {
    openCount--;
    openBytes -= size;
    grant();
  }

  private void grant() {
    long count = receivedCount + Math.min(WINDOW_COUNT, BACKLOG_COUNT - openCount);
    long bytes = receivedBytes + Math.min(WINDOW_BYTES, BACKLOG_BYTES - openBytes);
    if (count - grantedCount >= WINDOW_COUNT / 4 || bytes - grantedBytes >= WINDOW_BYTES / 4) {
      grantedCount = count;
      grantedBytes = bytes;
      session.send(Wire.envelope(Wire.CREDIT, count, bytes));
    }
  }
}
