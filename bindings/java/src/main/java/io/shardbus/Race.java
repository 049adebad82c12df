package io.shardbus;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Predicate;

/** Runs a blocking probe on several candidates at once, so that a silent one delays no other. */
final class Race {
  private record Result<T>(T candidate, boolean answered) {}

  private Race() {}

  /** Returns the first that answers, or else the last to fail, without waiting for that one. */
  static <T> T winner(List<T> candidates, Predicate<T> answers) {
    BlockingQueue<Result<T>> results = new LinkedBlockingQueue<>();
    List<T> pending = new ArrayList<>(candidates);
    if (pending.size() > 1) {
      candidates.forEach(each -> Threads.daemon("shardbus-probe", () -> {
        boolean answered = false;
        try {
          answered = answers.test(each);
        } finally {
          results.add(new Result<>(each, answered));
        }
      }).start());
    }
    try {
      while (pending.size() > 1) {
        Result<T> result = results.take();
        if (result.answered()) {
          return result.candidate();
        }
        pending.remove(result.candidate());
      }
    } catch (InterruptedException closed) {
      Thread.currentThread().interrupt();
    }
    return pending.get(0);
  }
}
