package io.shardbus;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Decides when the turns of one entity object start, and which are skipped. The I/O thread adds
 * turns, and a handler thread goes on to the next one by itself. Reports are posted under the lock,
 * which keeps their order.
 */
final class Activation {
  // After this long, a busy entity queues for a thread again.
  private static final long SLICE_MS = 10;

  private final Turns turns;
  private final Definition<?> type;
  private final long number;
  private final Instance<?> instance;
  private final Deque<Turn> queue = new ArrayDeque<>();
  private final List<Turn> running = new ArrayList<>(); // or waiting for a thread
  private boolean interrupted;
  private boolean handedOver; // the node has the state too, or no longer wants it
  private volatile boolean discarded;

  Activation(Turns turns, Definition<?> type, long number) {
    this.turns = turns;
    this.type = type;
    this.number = number;
    instance = new Instance<>(turns.host.storages.get(type.name), turns, number);
  }

  synchronized void add(Turn turn) {
    interrupted &= turn.mode != Turn.RESUME;
    queue.add(turn);
    advance();
  }

  synchronized void cancel(boolean discard) {
    boolean onlyCopy = !type.durable && type.stateType != null && instance.isStarted();
    if (discard && !handedOver && (onlyCopy || !running.isEmpty())) {
      turns.host.lose("a " + type.name + " was dropped, because the session ended or the node "
          + "gave up on it; see the node's log");
    }
    interrupted = true;
    discarded |= discard;
    if (discard) {
      instance.held.close();
    }
    for (Turn turn : running) {
      // A hook that the node has given up on would keep its thread for good.
      if (discard && (turn.isInvoke() || !turns.hasEnded())) {
        turn.cancellation.request(turns.link::callBack);
      }
    }
    advance();
  }

  /** The node has ended it without a turn. A message that waits for a save will get none. */
  void drop() {
    instance.held.close();
  }

  /** Returns the turn to the node unless it has started. That needs no free thread. */
  synchronized void recall(Turn turn) {
    turn.recalled = true;
    if (running.contains(turn) && turn.claim()) {
      running.remove(turn);
      turns.post(turn, Report.of(Report.Outcome.EXPIRED, null));
    }
    advance();
  }

  /** Names the handlers and hooks that have not returned. */
  synchronized List<String> unfinished() {
    return running.stream().map(turn -> (turn.isInvoke() ? turn.calls.get(0).method() : "a hook")
        + " of " + new EntityAddress(turn.type, turn.id)).toList();
  }

  synchronized void advance() {
    for (Turn turn = take(); turn != null; turn = take()) {
      Turn first = turn;
      turns.link.runOn(turns.host.handlers, () -> run(first));
    }
  }

  /** Returns the turn that may start now, or null. */
  private Turn take() {
    if (interrupted || turns.isReturning() && queue.stream().noneMatch(Turn::isChained)) {
      running.removeIf(this::trySkip);
      queue.removeIf(this::trySkip);
    }
    Turn turn = queue.peek();
    while (turn != null && turn.recalled && (running.isEmpty() || mayOverlap(turn))) {
      turns.post(queue.remove(), Report.of(Report.Outcome.EXPIRED, null));
      turn = queue.peek();
    }
    if (turn == null || !running.isEmpty() && !mayOverlap(turn)) {
      return null;
    }
    if (!turns.mayStart(turn)) {
      turns.stall(this, turn);
      return null;
    }
    running.add(queue.remove());
    return turn;
  }

  private boolean mayOverlap(Turn turn) {
    return turn.concurrent && type.onlyReads(turn) && type.onlyReads(running.get(0))
        && instance.isStarted();
  }

  private boolean trySkip(Turn turn) {
    boolean skippable = interrupted
        ? discarded || turn.reason == null && !(turn.concurrent && turn.isChained())
        : turn.isInvoke() && !turn.isChained();
    if (!skippable || !turn.claim()) {
      return false;
    }
    turns.post(turn, Report.of(Report.Outcome.SKIPPED, null));
    return true;
  }

  private void run(Turn first) {
    long sliceEnd = Clock.now() + SLICE_MS;
    Turn next = first;
    while (next != null && admit(next)) {
      Turn turn = next;
      Thread.interrupted(); // a handler's interrupt must not reach the next one
      Context context = new Context(turns, turn, type, instance, () -> discarded);
      turn.start();
      CompletableFuture<Report> ran = instance.run(turn, context);
      turn.thread = null;
      if (!ran.isDone()) {
        turns.release(turn);
        ran.thenAccept(early ->
            instance.conclude(turn, context, early, report -> finish(turn, report, false)));
        return;
      }
      next = instance.conclude(
          turn, context, ran.join(), report -> finish(turn, report, Clock.now() < sliceEnd));
    }
  }

  // While the turn waited for a thread, the lease may have ended or the turn been skipped.
  private synchronized boolean admit(Turn turn) {
    if (turns.mayStart(turn)) {
      return turn.claim();
    }
    if (running.remove(turn)) {
      queue.addFirst(turn);
      advance();
    }
    return false;
  }

  /** Returns a further turn for the calling thread, if it wants one and there is one. */
  private synchronized Turn finish(Turn turn, Report report, boolean wantsNext) {
    running.remove(turn);
    turn.micros = turn.microsSoFar();
    if (!turn.isInvoke()) {
      handedOver = turn.reason != null || turn.mode == Turn.LOAD_ONLY
          || turn.mode == Turn.RESUME && report.outcome() != Report.Outcome.DONE;
    }
    boolean dormant = turn.keep && !type.durable && report.data() != null;
    if (turn.reason != null && !dormant) {
      turns.forget(number); // first, or a DRAIN that follows the report would discard it
    }
    turns.post(turn, discarded ? Report.of(report.outcome(), null) : report);
    interrupted |= report.interrupts();
    Turn next = wantsNext ? take() : null;
    advance();
    return next;
  }
}
