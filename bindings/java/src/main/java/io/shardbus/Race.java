package io.shardbus;

import java.util.BitSet;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Predicate;

/** Runs a blocking probe on several candidates at once, so that a silent one delays no other. */
final class Race {
  private record Result(int index, boolean answered) {}

  private Race() {}

  /** Returns the index of the first that answers, or else of the one that has not failed yet. */
  static <T> int winner(List<T> candidates, Predicate<T> answers) {
    BlockingQueue<Result> results = new LinkedBlockingQueue<>();
    BitSet pending = new BitSet();
    for (T each : candidates) {
      int index = pending.length();
      pending.set(index);
      Threads.daemon("shardbus-probe", () -> {
        boolean answered = false;
        try {
          answered = answers.test(each);
        } finally {
          results.add(new Result(index, answered));
        }
      }).start();
    }
    try {
      while (pending.cardinality() > 1) {
        Result result = results.take();
        if (result.answered()) {
          return result.index();
        }
        pending.clear(result.index());
      }
    } catch (InterruptedException closed) {
      Thread.currentThread().interrupt();
    }
    return pending.nextSetBit(0);
  }
}
