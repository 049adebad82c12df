package io.shardbus;

import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.msgpack.value.Value;
import org.msgpack.value.ValueFactory;

/** An invoke, activate or deactivate from the node (lib/wire/LIFECYCLE.md). */
final class Turn {
  /** One call of an invoke. The deadline is on the {@link Clock}. */
  record Request(Field correlation, String method, long deadline, Field headers, byte[] payload) {}

  /** The modes of activate (lib/wire/TRANSFER.md). */
  static final int LOAD_ONLY = 1;
  static final int RESUME = 2;

  final long number;
  final long activation;
  final String type;
  final byte[] id;
  final long kind;
  final int size;
  final boolean concurrent;
  final List<Request> calls;
  final byte[] state; // or null
  final long mode;
  final StopReason reason; // null unless it deactivates
  final long stateLimit; // 0 without the transfer feature
  final boolean keep;
  final Cancellation cancellation = new Cancellation();
  volatile Thread thread; // until its code returns, perhaps with an unfinished future
  long micros; // that it took; set before its report is posted
  boolean recalled; // guarded by its activation
  boolean holdsSlot; // I/O thread only
  private long startedAt;
  private final AtomicBoolean claimed = new AtomicBoolean();

  Turn(Envelope envelope, byte[] state) {
    this.state = state;
    number = envelope.body(0).number();
    activation = envelope.body(1).number();
    type = envelope.body(2).text();
    id = envelope.body(3).bytes();
    kind = envelope.kind();
    size = envelope.size();
    concurrent = isInvoke() && envelope.body(4).flag();
    calls = isInvoke() ? requests(envelope.body(5).items()) : List.of();
    mode = kind == Wire.ACTIVATE ? envelope.body(5).number(0) : 0;
    boolean stops = kind == Wire.DEACTIVATE;
    reason = stops ? StopReason.of(envelope.body(4).number()) : null;
    stateLimit = stops ? envelope.body(5).number(0) : 0;
    keep = stops && envelope.body(6).flag();
  }

  private static List<Request> requests(List<Field> calls) {
    return calls.size() == 1 // the usual case, for which a stream costs more than the work
        ? List.of(request(calls.get(0))) : calls.stream().map(Turn::request).toList();
  }

  private static Request request(Field call) {
    long left = call.at(2).number(0);
    return new Request(call.at(0), call.at(1).text(),
        left == 0 ? Clock.NEVER : Clock.now() + left, call.at(3), call.at(4).bytes());
  }

  boolean isInvoke() {
    return kind == Wire.INVOKE;
  }

  /** Whether it runs no handler, and only reports what background work has changed. */
  boolean onlySaves() {
    return !calls.isEmpty() && calls.get(0).method().equals("$save");
  }

  /** Returns a header of the first call, or nil. */
  Value header(String name) {
    return calls.isEmpty() ? ValueFactory.newNil() : calls.get(0).headers().get(name).value();
  }

  /** Whether a handler somewhere is waiting for this turn. */
  boolean isChained() {
    return !header("$chain").isNilValue();
  }

  long deadline() {
    long latest = calls.isEmpty() ? Clock.NEVER : 0;
    for (Request call : calls) {
      latest = Math.max(latest, call.deadline());
    }
    return latest;
  }

  void start() {
    startedAt = System.nanoTime();
    thread = Thread.currentThread();
  }

  long microsSoFar() {
    return (System.nanoTime() - startedAt + 999) / 1000;
  }

  /** Starting a turn and skipping it compete for this. True for the winner. */
  boolean claim() {
    return claimed.compareAndSet(false, true);
  }
}
