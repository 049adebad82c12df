package io.shardbus;

import java.lang.System.Logger.Level;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.Predicate;

/** Decides when the turns of one entity object start, and which are skipped. I/O thread only. */
final class Activation {
  private final Turns turns;
  private final Definition<?> type;
  private final long number;
  private final Instance<?> instance;
  private final Deque<Turn> queue = new ArrayDeque<>();
  private final List<Turn> running = new ArrayList<>(); // or waiting for a thread
  private boolean interrupted;
  private volatile boolean discarded;

  Activation(Turns turns, Definition<?> type, Turn first) {
    this.turns = turns;
    this.type = type;
    number = first.activation;
    instance = new Instance<>(type, turns.link, turns.host.handlers);
  }

  void add(Turn turn) {
    interrupted &= turn.mode != Turn.RESUME;
    queue.add(turn);
    advance();
  }

  void cancel(boolean discard) {
    interrupted = true;
    if (discard) {
      discarded = true;
      turns.forget(number);
    }
    advance();
  }

  void advance() {
    if (interrupted || turns.isReturning() && queue.stream().noneMatch(Turn::isChained)) {
      skipUnstarted();
    }
    while (!queue.isEmpty()) {
      // Only readers overlap, and those need no order among themselves.
      Turn turn = queue.peek();
      if (!running.isEmpty() && !(turn.concurrent && type.onlyReads(turn) && instance.isStarted()
          && type.onlyReads(running.get(0)))) {
        return;
      }
      if (!turns.mayStart(turn)) {
        turns.stall(this);
        return;
      }
      running.add(queue.remove());
      Threads.run(turns.host.handlers, () -> run(turn));
    }
  }

  private void skipUnstarted() {
    Predicate<Turn> skip = turn -> {
      boolean skipped = isSkippable(turn) && turn.claim();
      if (skipped) {
        turns.report(turn, Report.of(Report.Outcome.SKIPPED, null));
      }
      return skipped;
    };
    running.removeIf(skip);
    queue.removeIf(skip);
  }

  private boolean isSkippable(Turn turn) {
    if (!interrupted) {
      return turn.isInvoke() && !turn.isChained();
    }
    return discarded || turn.reason == null && !(turn.concurrent && turn.isChained());
  }

  // On a handler thread. The lease may have ended while the turn waited for it.
  private void run(Turn turn) {
    if (!turns.mayStart(turn)) {
      turns.link.execute(() -> putBack(turn));
    } else if (turn.claim()) {
      Context context = new Context(
          turns.link, turn, type, instance.journal, () -> discarded || turns.hasEnded());
      instance.run(turn, context)
          .thenAccept(report -> turns.link.execute(() -> finished(turn, report)));
    }
  }

  private void putBack(Turn turn) {
    if (running.remove(turn)) {
      queue.addFirst(turn);
      advance();
    }
  }

  private void finished(Turn turn, Report report) {
    running.remove(turn);
    if (discarded && !turns.hasEnded()) {
      Link.LOG.log(Level.WARNING, "the node discarded a " + type.name
          + " while its handler ran; finish handlers within the node's handoff_timeout");
    }
    turns.report(turn, discarded ? Report.of(report.outcome(), null) : report);
    interrupted |= report.interrupts();
    boolean dormant = turn.keep && !type.durable && report.data() != null;
    if (turn.reason != null && !dormant) {
      turns.forget(number);
    }
    advance();
  }
}
