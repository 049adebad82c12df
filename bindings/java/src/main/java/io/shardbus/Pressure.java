package io.shardbus;

import java.util.Arrays;
import java.util.List;

/** The entities to which a worker must not tell (lib/wire/PRESSURE.md). Thread-safe. */
final class Pressure {
  private static final int OVERFLOW = 4;

  /** A null id means every entity of the type. */
  private record Notice(String type, byte[] id) {}

  private volatile List<Notice> notices = List.of();

  synchronized void replace(List<Field> report) {
    notices = report.stream().filter(notice -> notice.at(2).number() >= OVERFLOW)
        .map(n -> new Notice(n.at(0).text(), n.at(1).isNil() ? null : n.at(1).bytes())).toList();
    notifyAll();
  }

  /** Throws OVERLOADED if the tell's receiver has an overflowing queue. */
  void check(Message tell) {
    if (blocks(tell)) {
      throw new ShardbusException(ErrorCode.OVERLOADED,
          "the mailbox of this " + tell.type() + " is overflowing; slow down or use tellWait");
    }
  }

  /** As {@link #check}, but waits until the deadline for the queue to drain. */
  synchronized void await(Message tell, long deadline) throws InterruptedException {
    while (blocks(tell) && Clock.now() < deadline) {
      wait(Math.max(1, deadline - Clock.now()));
    }
    check(tell);
  }

  private boolean blocks(Message tell) {
    for (Notice notice : notices) {
      if (notice.type().equals(tell.type())
          && (notice.id() == null || Arrays.equals(notice.id(), tell.id()))) {
        return true;
      }
    }
    return false;
  }
}
