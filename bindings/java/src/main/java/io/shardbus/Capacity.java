package io.shardbus;

/** Bounds the messages that are accepted and not yet sent. Thread-safe. */
final class Capacity {
  private final long countMax;
  private final long bytesMax;
  private long count;
  private long bytes;
  private int waiters;

  Capacity(long countMax, long bytesMax) {
    this.countMax = countMax;
    this.bytesMax = bytesMax;
  }

  /** Throws OVERLOADED if the message does not fit. One message always fits an empty queue. */
  synchronized void reserve(Message message) {
    if (!fits(message)) {
      throw new ShardbusException(ErrorCode.OVERLOADED, count + " messages of " + bytes
          + " bytes are waiting to be sent; slow down, use tellWait or raise Options.sendQueue");
    }
    count++;
    bytes += message.size();
  }

  /** As {@link #reserve(Message)}, but waits for capacity until the deadline. */
  synchronized void reserve(Message message, long deadline) throws InterruptedException {
    waiters++;
    try {
      while (!fits(message) && Clock.now() < deadline) {
        wait(Math.max(1, deadline - Clock.now()));
      }
    } finally {
      waiters--;
    }
    reserve(message);
  }

  synchronized void release(Message message) {
    count--;
    bytes -= message.size();
    if (waiters > 0) {
      notifyAll();
    }
  }

  private boolean fits(Message message) {
    return count == 0 || count < countMax && bytes + message.size() <= bytesMax;
  }
}
