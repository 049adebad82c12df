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

  final Host host;
  final Link link;
  final Session session;
  private final InboundCredit credit;
  private final Parts parts;
  private final Map<Long, Activation> activations = new HashMap<>();
  private final Map<Long, Turn> unreported = new HashMap<>();
  private final Set<Activation> stalled = new LinkedHashSet<>();
  private volatile boolean returning;
  private volatile Instant testTime; // null unless the node was started for testing
  private boolean ended;

  Turns(Host host, Link link, Session session) {
    this.host = host;
    this.link = link;
    this.session = session;
    credit = new InboundCredit(session);
    parts = new Parts(session);
  }

  void received(Envelope envelope) {
    switch ((int) Math.min(envelope.kind(), Integer.MAX_VALUE)) {
      case Wire.REPLY, Wire.ERROR -> {
        credit.received(envelope.size());
        credit.finished(envelope.size());
      }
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
        }
      }
      case Wire.ABORT -> {
        Turn turn = unreported.get(envelope.body(0).number());
        if (turn != null) {
          turn.cancellation.request(link::callBack);
        }
      }
      case Wire.CLOCK -> setClock(envelope.body(0).number(), envelope.body(1).number());
      case Wire.PART -> parts.receive(envelope.body(0).number(), envelope.body(1).bytes());
      case Wire.PART_ACK -> {
        host.progress.incrementAndGet();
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
    if (ended) {
      return;
    }
    host.progress.incrementAndGet();
    // Answers do not wait for credit: the asks that hold it may be waiting for them.
    report.answers().forEach(session::spend);
    report.effects().forEach(session::send);
    byte[] data = report.data();
    if (turn.reason == StopReason.MOVED && report.outcome() == Report.Outcome.FAILED
        && data != null) {
      host.lose(turn.type + "/" + new String(turn.id, UTF_8) + " was not saved: "
          + new String(data, UTF_8));
    }
    boolean hasData = data != null && report.outcome() == Report.Outcome.DONE;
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
    byte[] envelope = Report.envelope(turn.number, outcome, data);
    if (turn.reason == StopReason.MOVED) {
      // The entity's next host must not overtake the messages that it sent from here.
      link.queue.afterQueued(() -> session.send(envelope));
    } else {
      session.send(envelope);
    }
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
    link.execute(() -> report(turn, report));
  }

  boolean isTesting() {
    return testTime != null;
  }

  /** Asks the node for a turn that {@link Turn#onlySaves}. */
  void requestSave(long activation) {
    byte[] none = new byte[0];
    link.execute(() -> {
      if (!ended) {
        session.send(Wire.envelope(Wire.EFFECT, activation, SAVE, none, 0, 0, "", none));
      }
    });
  }

  void forget(long activation) {
    link.execute(() -> activations.remove(activation));
  }
}
