package io.shardbus;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;

/** Holds calls until a session and credit allow them, and asks until they end. I/O thread only. */
final class SendQueue {
  private record Action(long activation, Runnable task) {}

  // The node reports timeouts too, and knows better what became of the ask.
  private static final long TIMEOUT_GRACE_MS = 100;
  private static final long SCAN_INTERVAL_MS = 10;
  private static final long CANCELLED_SCAN_MS = 100; // an unsent ask holds its capacity until then

  final TellLedger tells = new TellLedger();
  private final Capacity capacity;
  private final AskLimit limit; // null for clients
  private final Executor ioThread;
  private final Queue<Object> waiting = new ArrayDeque<>(); // of Call, or of Action
  private final Map<Long, OpenAsk> sent = new HashMap<>();
  private long correlation;
  private long scanAt;
  private boolean hasNewActions;

  SendQueue(Capacity capacity, AskLimit limit, Executor ioThread) {
    this.capacity = capacity;
    this.limit = limit;
    this.ioThread = ioThread;
  }

  /** Takes a call for which capacity is reserved. */
  void add(Call call) {
    scanAt = Math.min(scanAt, call.deadline());
    if (call.isTell()) {
      tells.accept();
    }
    if (limit == null || !call.isOrdinaryAsk() || limit.admit(call)) {
      waiting.add(call);
    }
  }

  /** Runs the action once an entity's queued calls are sent, unless it is dropped first. */
  void afterQueued(long activation, Runnable action) {
    waiting.add(new Action(activation, action));
    hasNewActions = true;
  }

  /**
   * Runs the actions of entities that have no queued call. While calls wait for FIN_ACK, the old
   * node may itself be waiting for a shard whose move needs one of these.
   */
  void runIndependentActions(Session session) {
    if (!hasNewActions) {
      return;
    }
    hasNewActions = false;
    Set<Long> senders = new HashSet<>();
    waiting.removeIf(item -> {
      Message.Origin origin = item instanceof Call call ? call.message().origin() : null;
      if (origin != null && origin.session() == session) {
        senders.add(origin.activation());
      } else if (item instanceof Action action && !senders.contains(action.activation())) {
        action.task().run();
        return true;
      }
      return false;
    });
  }

  void dropActions() {
    waiting.removeIf(Action.class::isInstance);
  }

  /** Leaves out watches, which any node can continue. */
  boolean awaitsAnswers(Session session) {
    return tells.awaits(session.lastTell) || sent.values().stream()
        .anyMatch(ask -> ask.session() == session && ask.call().isOrdinaryAsk());
  }

  private boolean hasOpenAsks() {
    return sent.values().stream().anyMatch(ask -> ask.call().isOrdinaryAsk());
  }

  long nextDeadline() {
    return scanAt;
  }

  /** Sends as much as the credit allows. */
  void send(Session session, long now) {
    if (limit != null) {
      limit.adaptTo(session.welcome);
      limit.admitWaiting(waiting::add);
    }
    while (!waiting.isEmpty()) {
      if (waiting.peek() instanceof Action action) {
        action.task().run();
      } else if (waiting.peek() instanceof Call call) {
        if (!trySend(call, session, now)) {
          return;
        }
        capacity.release(call.message());
      }
      waiting.remove();
    }
  }

  private boolean trySend(Call call, Session session, long now) {
    if (!call.isTell() && (now >= call.deadline() || call.result().isDone())) {
      end(call).fail(ErrorCode.EXPIRED, "the deadline passed before the ask was sent");
      return true;
    }
    if (call.repeat() && !session.welcome.features().contains("lifecycle")) {
      end(call).fail(ErrorCode.CONFIG_MISMATCH, "the node cannot deduplicate; upgrade it");
      return true;
    }
    if (!call.message().adaptTo(session)) {
      refuseStale(call, session);
      return true;
    }
    if (!session.hasCredit(call.message().size())) {
      return false;
    }
    byte[] envelope = call.isTell() ? Wire.message(null, call.message(), 0) : Wire.message(
        correlation, call.message(), Math.min(call.deadline() - now, Wire.TIME_LEFT_MS));
    if (!session.hasCredit(envelope.length)) {
      return false;
    }
    session.spend(envelope);
    if (call.isTell()) {
      session.lastTell = tells.markSent();
    } else {
      sent.put(correlation, new OpenAsk(call, session));
      withdrawOnCancel(call.result(), session, correlation++);
    }
    return true;
  }

  // The ask stays open until the node answers it.
  private void withdrawOnCancel(CompletableFuture<?> result, Session session, long number) {
    result.whenComplete((reply, error) -> {
      if (result.isCancelled() && session.welcome.hasCalls()) {
        ioThread.execute(() -> withdraw(session, number));
      }
    });
  }

  private void withdraw(Session session, long number) {
    OpenAsk ask = sent.get(number);
    if (ask != null) {
      Message message = ask.call().message();
      session.send(Wire.array(Wire.WITHDRAW, 0, number, message.type(), message.id()));
    }
  }

  private void refuseStale(Call call, Session session) {
    String text = "a message to " + call.message().type() + " was not sent, because its durable "
        + "sender ended with the previous session; send it again from the new object";
    if (call.isTell()) {
      session.lastTell = tells.markSent(); // the next confirmation settles it
      tells.report(new ShardbusException(ErrorCode.STALE_OWNER, text));
    } else {
      end(call).fail(ErrorCode.STALE_OWNER, text);
    }
  }

  /** Takes a reply or an error. One without a correlation refuses a tell. */
  void answer(Envelope answer, Codec codec) {
    ShardbusException error = answer.kind() == Wire.ERROR ? answer.error(codec) : null;
    byte[] payload = error == null ? answer.body(0).bytes() : null;
    if (!answer.correlation().isNil()) {
      OpenAsk ask = sent.remove(answer.correlation().number());
      if (ask != null) {
        end(ask.call());
        ask.answer(payload, error);
      }
    } else if (error != null) {
      tells.report(error);
    }
  }

  /** Ends overdue asks; {@code why} explains those that were never sent. */
  void expire(long now, Supplier<String> why) {
    if (now < scanAt) {
      return;
    }
    scanAt = now + CANCELLED_SCAN_MS;
    String late = "the ask was not sent before its deadline: ";
    removeUnsent(call -> isDue(call.deadline(), now) || !call.isTell() && call.result().isDone(),
        ErrorCode.EXPIRED, call -> late + why.get(),
        call -> late + (hasOpenAsks() ? limit.explain(call) : why.get()));
    sent.values().removeIf(ask -> {
      Call call = ask.call();
      boolean due = isDue(call.deadline() + TIMEOUT_GRACE_MS, now);
      if (due) {
        end(call).fail(ErrorCode.TIMEOUT, "no reply from " + call.message().type() + "."
            + call.message().method() + " in time; it may have taken effect");
      }
      return due;
    });
    scanAt = Math.max(scanAt, now + SCAN_INTERVAL_MS);
  }

  private boolean isDue(long deadline, long now) {
    if (deadline > now) {
      scanAt = Math.min(scanAt, deadline);
    }
    return deadline <= now;
  }

  /** What was sent may have taken effect; what was not waits for the next session. */
  void sessionEnded(Session session, String why) {
    if (tells.awaits(session.lastTell)) { // only one session at a time has unconfirmed tells
      tells.lose(why, false);
    }
    abandon(ask -> ask.session() == session, why);
  }

  private void abandon(Predicate<OpenAsk> which, String why) {
    sent.values().removeIf(ask -> {
      boolean matches = which.test(ask);
      if (matches) {
        end(ask.call()).fail(ErrorCode.UNKNOWN_OUTCOME, why);
      }
      return matches;
    });
  }

  void stop(String why) {
    abandon(ask -> true, why);
    removeUnsent(call -> true, ErrorCode.STOPPED, call -> why, call -> why);
    tells.lose(why, true);
    tells.tick(Clock.NEVER);
  }

  private void removeUnsent(Predicate<Call> which, ErrorCode code,
      Function<Call, String> whyQueued, Function<Call, String> whyLimited) {
    BiPredicate<Call, Function<Call, String>> remove = (call, why) -> {
      boolean matches = which.test(call);
      if (matches) {
        capacity.release(call.message());
        if (!call.isTell()) {
          call.fail(code, why.apply(call));
        }
      }
      return matches;
    };
    if (limit != null) {
      limit.removeWaiting(call -> remove.test(call, whyLimited));
    }
    waiting.removeIf(item -> {
      boolean removed = item instanceof Call call && remove.test(call, whyQueued);
      if (removed) {
        end((Call) item);
      }
      return removed;
    });
  }

  private Call end(Call call) {
    if (limit != null && call.isOrdinaryAsk()) {
      limit.release(call);
    }
    return call;
  }
}
