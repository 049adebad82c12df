package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Routes one session's turns to their activations, and sends the reports. It belongs to the I/O
 * thread, except for the methods that activations call.
 */
final class Turns {
  private static final int SAVE = 3;
  private static final int KEEP = 4;
  private static final int CHECKS_PER_QUIET_TIME = 8;

  final Host host;
  final Link link;
  final Session session;
  private final InboundCredit credit;
  private final Parts parts;
  private final Reports reports;
  private final Slots slots;
  private final boolean hasSlots;
  private final Map<Long, Activation> activations = new HashMap<>();
  private final Map<Long, Turn> unreported = new HashMap<>();
  private final Set<Activation> stalled = new LinkedHashSet<>();
  private volatile boolean returning;
  private volatile Instant testTime; // null unless the node was started for testing
  private boolean ended;
  private boolean active; // a turn has come or gone in this round
  private long activeAt;

  Turns(Host host, Link link, Session session) {
    this.host = host;
    this.link = link;
    this.session = session;
    credit = session.inbound;
    parts = new Parts(session);
    reports = new Reports(session);
    slots = new Slots(host.handlers.pool, reports);
    hasSlots = session.welcome.hasSlots();
  }

  void tick(long now) {
    slots.check(now);
    reports.flush();
  }

  /** Returns how soon the running turns need another look. Long handlers need few. */
  long patienceMs(long now) {
    activeAt = active ? now : activeAt;
    active = false;
    return unreported.isEmpty() ? Clock.NEVER : (now - activeAt) / CHECKS_PER_QUIET_TIME;
  }

  void sendAfterReports(byte[] envelope) {
    reports.flush();
    session.send(envelope);
  }

  void received(Envelope envelope) {
    switch ((int) Math.min(envelope.kind(), Integer.MAX_VALUE)) {
      case Wire.INVOKE -> {
        credit.received(envelope.size());
        add(new Turn(envelope, null));
      }
      case Wire.ACTIVATE ->
          add(new Turn(envelope, parts.join(envelope.body(0).number(), envelope.body(4))));
      case Wire.DEACTIVATE -> add(new Turn(envelope, null));
      case Wire.CANCEL -> {
        long number = envelope.body(0).number();
        boolean discard = envelope.body(1).flag();
        Activation activation = discard ? activations.remove(number) : activations.get(number);
        if (activation != null) {
          activation.cancel(discard);
        } else if (discard) {
          session.revoked.add(number);
        }
      }
      case Wire.DROP -> drop(envelope.body(0).items());
      case Wire.ABORT -> abort(unreported.get(envelope.body(0).number()), envelope.body(1).flag());
      case Wire.CLOCK -> setClock(envelope.body(0).number(), envelope.body(1).number());
      case Wire.PART -> parts.receive(envelope.body(0).number(), envelope.body(1).bytes());
      case Wire.PART_ACK -> {
        host.progressedAt = Clock.now();
        parts.acknowledge(envelope.body(0).number());
      }
      case Wire.PONG -> { // renews the lease and relieves congestion
        stalled.forEach(Activation::advance);
        stalled.clear();
      }
      case Wire.REJECT -> Link.LOG.log(Level.ERROR, envelope.error().getMessage());
      default -> {}
    }
  }

  private void drop(List<Field> numbers) {
    host.progressedAt = Clock.now();
    for (Field number : numbers) {
      Activation activation = activations.remove(number.number());
      if (activation != null) {
        activation.drop();
      }
    }
  }

  private void abort(Turn turn, boolean recalls) {
    if (turn != null && !recalls) {
      turn.cancellation.request(link::callBack);
    } else if (turn != null && activations.containsKey(turn.activation)) {
      activations.get(turn.activation).recall(turn);
    }
  }

  Instant now() {
    return testTime == null ? Instant.now() : testTime;
  }

  private void setClock(long unixMs, long flush) {
    testTime = Instant.ofEpochMilli(unixMs);
    if (flush != 0) {
      new EntityRef(link, null, "$node", new byte[0]).withTimeout(Duration.ofHours(1))
          .ask("test_flushed", flush, Long.class);
    }
  }

  private void add(Turn turn) {
    Definition<?> type = host.types.get(turn.type);
    if (type == null) {
      report(turn, Report.of(Report.Outcome.INACTIVE, "this worker does not host " + turn.type));
    } else {
      unreported.put(turn.number, turn);
      active = true;
      if (hasSlots && turn.reason == null) {
        slots.take(turn);
      }
      activations.computeIfAbsent(turn.activation, number -> new Activation(this, type, number))
          .add(turn);
    }
  }

  void returnUnstarted() {
    returning = true;
    activations.values().forEach(Activation::advance);
  }

  List<String> unfinished() {
    return activations.values().stream().flatMap(each -> each.unfinished().stream()).toList();
  }

  boolean hasEnded() {
    return ended;
  }

  void discardAll() {
    ended = true;
    activations.values().forEach(activation -> activation.cancel(true));
  }

  private void report(Turn turn, Report report) {
    unreported.remove(turn.number);
    turn.holdsSlot = false;
    active = true;
    if (ended) {
      return;
    }
    host.progressedAt = Clock.now();
    // Answers do not wait for credit: the asks that hold it may be waiting for them.
    report.answers().forEach(session::spend);
    report.effects().forEach(this::sendAfterReports);
    byte[] data = report.data();
    if (turn.reason == StopReason.MOVED && report.outcome() == Report.Outcome.FAILED
        && data != null) {
      host.lose(turn.type + "/" + new String(turn.id, UTF_8) + " was not saved: "
          + new String(data, UTF_8));
    }
    boolean hasData = data != null && report.outcome() == Report.Outcome.DONE;
    if (hasData && data.length > session.welcome.payloadBytes()) {
      reports.flush(); // its parts follow the earlier changes
    }
    if (hasData && host.types.get(turn.type).durable) {
      complete(turn, report.outcome(), parts.sendExcess(turn.number, data));
    } else if (hasData && turn.stateLimit > 0 && data.length > Parts.INLINE_STATE_BYTES) {
      parts.sendState(turn.number, data, () -> complete(turn, report.outcome(), new byte[0]));
    } else {
      complete(turn, report.outcome(), data);
    }
    if (turn.isInvoke()) {
      credit.finished(turn.size);
    }
  }

  private void complete(Turn turn, Report.Outcome outcome, byte[] data) {
    if (turn.reason == StopReason.MOVED) {
      // The entity's next host must not overtake the messages that it sent from here.
      link.queue.afterQueued(turn.activation, () -> {
        reports.add(turn, outcome, data);
        reports.flush();
      });
    } else {
      reports.add(turn, outcome, data);
    }
  }

  private void sendEffect(long activation, int what) {
    byte[] none = new byte[0];
    sendAfterReports(Wire.envelope(Wire.EFFECT, activation, what, none, 0, 0, "", none));
  }

  // --- from activations, on any thread ---

  boolean isReturning() {
    return returning;
  }

  /** Whether the lease and the connection allow the turn now. */
  boolean mayStart(Turn turn) {
    return turn.reason == StopReason.MOVED || session.isLeased() && !session.isCongested();
  }

  /** Advances the activation once its next turn may start. */
  void stall(Activation activation, Turn next) {
    link.execute(() -> {
      if (mayStart(next)) {
        activation.advance();
      } else {
        stalled.add(activation);
      }
    });
  }

  void post(Turn turn, Report report) {
    link.executeSoon(() -> report(turn, report));
  }

  void release(Turn turn) {
    if (hasSlots) {
      long micros = turn.microsSoFar();
      link.executeSoon(() -> {
        if (!ended) {
          slots.release(turn, micros);
        }
      });
    }
  }

  boolean isTesting() {
    return testTime != null;
  }

  /** Asks the node for a turn that {@link Turn#onlySaves}. */
  void requestSave(long activation) {
    link.execute(() -> {
      if (!ended) {
        sendEffect(activation, SAVE);
      }
    });
  }

  /** Asks the node for a deactivation, where it would otherwise drop the activation. */
  void requestKeep(long activation) {
    link.executeSoon(() -> {
      if (!ended && session.welcome.hasDrop() && activations.containsKey(activation)) {
        sendEffect(activation, KEEP);
      }
    });
  }

  void forget(long activation) {
    link.execute(() -> activations.remove(activation));
  }
}
