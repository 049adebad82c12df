package io.shardbus;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Releases the slot of each turn that no longer counts against the handler threads, once. A
 * ForkJoinPool does not say when it replaces a waiting thread, so this looks at the threads for as
 * long as any slot is taken. I/O thread only.
 */
final class Slots {
  private final ForkJoinPool pool;
  private final Reports reports;
  private final List<Turn> holders = new ArrayList<>();
  private long checkedAt;

  Slots(ForkJoinPool pool, Reports reports) {
    this.pool = pool;
    this.reports = reports;
  }

  void take(Turn turn) {
    turn.holdsSlot = true;
    holders.add(turn);
  }

  void release(Turn turn, long micros) {
    if (turn.holdsSlot) {
      turn.holdsSlot = false;
      reports.release(turn, micros);
    }
  }

  void check(long now) {
    if (now == checkedAt) {
      return;
    }
    checkedAt = now;
    holders.removeIf(turn -> !turn.holdsSlot);
    int onThreads = releaseIf(
        thread -> LockSupport.getBlocker(thread) instanceof ForkJoinPool.ManagedBlocker);
    // Stacks are costly, so they are read only if the pool has more capacity than the node knows.
    if (onThreads > pool.getActiveThreadCount()) {
      releaseIf(thread -> Stream.of(thread.getStackTrace()).anyMatch(Slots::isManagedWait));
    }
  }

  /** Returns how many turns still have both a thread and a slot. */
  private int releaseIf(Predicate<Thread> waits) {
    int others = 0;
    for (Turn turn : holders) {
      Thread thread = turn.thread;
      if (thread == null || !turn.holdsSlot) {
        continue;
      }
      if (waits.test(thread) && turn.thread == thread) {
        release(turn, turn.microsSoFar());
      } else {
        others++;
      }
    }
    return others;
  }

  private static boolean isManagedWait(StackTraceElement frame) {
    return frame.getClassName().startsWith("java.util.concurrent.ForkJoin")
        && frame.getMethodName().matches("managedBlock|awaitDone");
  }
}
