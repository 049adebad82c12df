package io.shardbus;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** Counts tells from acceptance to a node's confirmation, and ends flushes. I/O thread only. */
final class TellLedger {
  private static final class Flush {
    long upTo;
    long deadline;
    ShardbusException problem;
    Consumer<ShardbusException> done;
  }

  private final List<Flush> flushes = new ArrayList<>();
  private long accepted;
  private long sent;
  private volatile long settled;
  private long lost; // since a flush last reported
  private ShardbusException unreported;

  void accept() {
    accepted++;
  }

  /** Returns the tell's number. */
  long markSent() {
    return ++sent;
  }

  boolean hasUnsent() {
    return sent < accepted;
  }

  /** Whether the tell with this number is still unconfirmed. */
  boolean awaits(long number) {
    return number > settled;
  }

  /** Grows while tells are delivered. Any thread may ask. */
  long settled() {
    return settled;
  }

  private long unconfirmed() {
    return sent - settled;
  }

  void confirm(long upTo) {
    settled = Math.max(settled, upTo);
  }

  /** Gives up on the unconfirmed tells, and if the link is stopping, on the unsent ones. */
  void lose(String why, boolean unsentToo) {
    sent = unsentToo ? accepted : sent;
    if (unconfirmed() > 0) {
      lost += unconfirmed();
      report(new ShardbusException(
          ErrorCode.UNKNOWN_OUTCOME, "no node has confirmed " + lost + " tells: " + why));
      settled = sent;
    }
  }

  /** Fails the flushes that wait for unconfirmed tells, or else the next one. */
  void report(ShardbusException problem) {
    // A node refuses every tell of a kind, so log only the first.
    if (unreported == null || problem.code() == ErrorCode.UNKNOWN_OUTCOME) {
      Link.LOG.log(Level.WARNING, problem.getMessage());
    }
    unreported = problem;
    for (Flush flush : flushes) {
      flush.problem = flush.upTo > settled ? problem : flush.problem;
    }
  }

  /** Returns the problem that no flush has reported, or null. */
  ShardbusException takeUnreported() {
    ShardbusException problem = unreported;
    unreported = null;
    return problem;
  }

  /** {@code done} gets null if all tells so far are confirmed, and otherwise the error. */
  void flush(long deadline, Consumer<ShardbusException> done) {
    Flush flush = new Flush();
    flush.upTo = accepted;
    flush.deadline = deadline;
    flush.problem = unreported;
    flush.done = done;
    flushes.add(flush);
  }

  /** Ends the flushes that are complete or overdue. */
  void tick(long now) {
    flushes.removeIf(flush -> {
      if (flush.upTo <= settled) {
        if (flush.problem == unreported) {
          unreported = null;
          lost = 0;
        }
        flush.done.accept(flush.problem);
      } else if (now >= flush.deadline) {
        flush.done.accept(new ShardbusException(ErrorCode.TIMEOUT, (flush.upTo - settled)
            + " tells are not confirmed yet and stay queued; flush again to keep waiting"));
      }
      return flush.upTo <= settled || now >= flush.deadline;
    });
  }
}
