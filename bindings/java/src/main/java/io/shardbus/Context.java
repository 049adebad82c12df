package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.msgpack.value.Value;

/**
 * What a handler or hook can do besides changing its entity. Each call gets its own context, valid
 * on any thread until it returns or its CompletionStage completes. After that only references still
 * work, and other changes throw IllegalStateException.
 */
public final class Context {
  private static final int PASSIVATE = 0;
  private static final int SET = 1;
  private static final int CANCEL = 2;
  private static final int CHAIN_BYTES = 2048;

  final Changes changes = new Changes();
  final Message.Origin origin;
  final Cancellation cancellation;
  volatile Provenance provenance; // of the call that is being handled
  Guard.Pass pass; // null unless a durable object has begun the turn
  private final Link link;
  private final Turns turns;
  private final Turn turn;
  private final Definition<?> type;
  private final Instance<?> instance;
  private final BooleanSupplier discarded;
  private Queue<CompletableFuture<?>> asks; // of a durable turn; null until it makes one
  private volatile boolean ended;
  private volatile boolean reported;

  Context(
      Turns turns, Turn turn, Definition<?> type, Instance<?> instance, BooleanSupplier discarded) {
    this.origin = new Message.Origin(turns.session, turn.activation, type.durable, discarded);
    this.cancellation = turn.cancellation;
    this.provenance = new Provenance(turn, Field.NIL);
    this.link = turns.link;
    this.turns = turns;
    this.turn = turn;
    this.type = type;
    this.instance = instance;
    this.discarded = discarded;
  }

  /** Returns the name of this entity's type. */
  public String type() {
    return type.name;
  }

  /** Returns this entity's id, read as UTF-8. */
  public String id() {
    return new String(turn.id, UTF_8);
  }

  /** Returns this entity's exact id. */
  public byte[] idBytes() {
    return turn.id.clone();
  }

  /** Returns the wall clock, or on a node started for testing the clock that the test moves. */
  public Instant now() {
    return turns.now();
  }

  /** Returns the trace context of the message, which calls through this context continue. */
  public Optional<Trace> trace() {
    return Optional.ofNullable(Trace.parse(header("traceparent"), header("tracestate")));
  }

  /** Returns the entity that sent the message, unless a client did. */
  public Optional<EntityAddress> caller() {
    // An older node passes on whatever a client claims.
    return origin.session().welcome.hasCalls() ? provenance.caller() : Optional.empty();
  }

  /** Returns an id that is the same for each retry and redelivery, and so an idempotency key. */
  public String messageId() {
    return provenance.messageId();
  }

  /** Returns whether the method is {@link EntityType#cancellable}, and nobody waits for it. */
  public boolean isCancelled() {
    return cancellation.isSignalled();
  }

  /**
   * Runs the action once {@link #isCancelled} is true, usually on another thread. A handler that
   * returns a CompletionStage stops its work here; the entity is busy until that stage completes.
   */
  public void onCancel(Runnable action) {
    cancellation.onSignal(Objects.requireNonNull(action));
  }

  /** Returns the codec of what this entity sends, under an operation id or without one. */
  Codec codec(boolean forOperation) {
    return type.defined ? forOperation ? link.definedOperationCodec : link.definedCodec
        : forOperation ? link.operationCodec : link.codec;
  }

  private String header(String name) {
    Value value = turn.header(name);
    return value.isRawValue() ? new Field(value).text() : null;
  }

  /**
   * Returns a reference for calls from this handler. An ask counts as awaited: it inherits the
   * caller's deadline, and fails with CALL_CYCLE if it would deadlock. A durable entity's tells are
   * committed with its changes.
   */
  public EntityRef entity(String typeName, String id) {
    return entity(typeName, Checks.text("the entity id", id, 0, Wire.ID_BYTES));
  }

  /** As {@link #entity(String, String)}, with a binary id. */
  public EntityRef entity(String typeName, byte[] id) {
    return new EntityRef(link, this, typeName, id);
  }

  /** Stops the entity after this handler. The next message starts a new object. */
  public synchronized void passivate() {
    effect(PASSIVATE, new byte[0], 0, 0, "", new byte[0]);
    changes.passivate = true;
  }

  /** Tells this entity a message after a delay. Timers move with it and end with passivation. */
  public void setTimer(String name, Duration delay, String method, Object payload) {
    schedule(false, name, delayMs(delay, Checks.YEAR), 0, method, payload);
  }

  /** As {@link #setTimer}, once every period. Either replaces a timer of the same name. */
  public void setPeriodicTimer(String name, Duration period, String method, Object payload) {
    long periodMs = Checks.millis("period", period, 1);
    schedule(false, name, periodMs, periodMs, method, payload);
  }

  /** Removes the timer, if there is one. */
  public synchronized void cancelTimer(String name) {
    effect(CANCEL, Checks.text("the timer name", name, 0, 128), 0, 0, "", new byte[0]);
  }

  /** Sets a durable entity's timer that is stored, and wakes it after passivation or a crash. */
  public void setReminder(String name, Duration delay, String method, Object payload) {
    schedule(true, name, delayMs(delay, longestReminder()), 0, method, payload);
  }

  /** As {@link #setReminder}, once every period. */
  public void setPeriodicReminder(String name, Duration period, String method, Object payload) {
    long periodMs = Checks.millis("period", period, 1, longestReminder());
    schedule(true, name, periodMs, periodMs, method, payload);
  }

  /** Removes the reminder, if there is one. */
  public synchronized void cancelReminder(String name) {
    reminder(CANCEL, Checks.text("the timer name", name, 0, 128), 0, 0, "", new byte[0]);
  }

  /** Applies an event to the entity now. A durable type stores it when the handler succeeds. */
  public synchronized void emit(Object event) {
    check(!type.onlyReads(turn), "a reader cannot emit; register it with handler(...)");
    check(!changes.erase, "cannot emit after erase, which would drop the event; use a later call");
    instance.emit(event, this);
  }

  /** Returns how many events or state changes a durable entity has had; an erase is one. */
  public synchronized long revision() {
    return instance.journal.revision();
  }

  /** Deletes a durable entity's state, events and reminders after this handler, and stops it. */
  public synchronized void erase() {
    check(type.durable, "only a durable type can erase; use passivate");
    check(!type.onlyReads(turn), "a reader cannot erase; register it with handler(...)");
    changes.erase = true;
  }

  @Override
  public String toString() {
    return type() + "/" + id();
  }

  // A time that has just passed is due at once.
  private static long delayMs(Duration delay, Duration max) {
    return delay.isNegative() ? 0 : Checks.millis("delay", delay, 0, max);
  }

  private Duration longestReminder() {
    return Checks.YEAR.multipliedBy(origin.session().welcome.hasCalls() ? 100 : 1);
  }

  private synchronized void schedule(
      boolean stored, String name, long delayMs, long periodMs, String method, Object payload) {
    byte[] key = Checks.text("the timer name", name, 0, 128);
    if (!type.methods.containsKey(method)) {
      throw Checks.invalid(type.name + " has no method " + method + " for its timer; add it");
    }
    byte[] data = codec(false).encode(payload, link.payloadLimit());
    if (stored) {
      reminder(SET, key, delayMs, periodMs, method, data);
    } else {
      effect(SET, key, delayMs, periodMs, method, data);
    }
  }

  private void effect(int what, byte[] name, long delay, long period, String method, byte[] data) {
    checkOpen();
    byte[] effect =
        Wire.envelope(Wire.EFFECT, turn.activation, what, name, delay, period, method, data);
    changes.add(changes.effects, effect, effect.length);
  }

  private void reminder(
      int what, byte[] name, long delay, long period, String method, byte[] data) {
    check(type.durable, "only a durable type has reminders; use a timer");
    changes.add(changes.reminders, new Object[] {what, name, delay, period, method, data},
        name.length + method.length() + data.length);
  }

  private void check(boolean allowed, String problem) {
    checkOpen();
    if (!allowed) {
      throw new IllegalStateException(this + ": " + problem);
    }
  }

  private void checkOpen() {
    if (ended) {
      throw new IllegalStateException(this + ": this context has ended; use the current one");
    }
  }

  synchronized void end() {
    ended = true;
    if (asks != null && !asks.stream().allMatch(CompletableFuture::isDone)) {
      instance.keep();
    }
    asks = null;
  }

  /** Call this before {@link #stamp}. An ask that outlives its turn may still be unsent. */
  synchronized void noteAsk(CompletableFuture<?> result) {
    if (!type.durable || ended) {
      return;
    }
    asks = asks == null ? new ArrayDeque<>(1) : asks;
    while (!asks.isEmpty() && asks.peek().isDone()) {
      asks.remove();
    }
    asks.add(result);
  }

  void noteReported() {
    reported = true;
  }

  /** Returns false if the tell is to be sent directly. */
  boolean addToOutbox(Message tell) {
    if (!type.durable) {
      return false;
    }
    if (addIfOpen(tell)) {
      return true;
    }
    checkNotUndone();
    // A reference that the entity has kept must roll back with the running handler.
    Context writer = instance.writer();
    return writer != null && !instance.isRolledBack() && writer.addIfOpen(tell);
  }

  // A later handler may use a reference that this one made before it rejected its call.
  private void checkNotUndone() {
    if (changes.isUndone() && !(reported && !pass.leavesWork() && instance.isBusy()
        && Threads.isPooled())) {
      throw new ShardbusException(
          ErrorCode.STALE_OWNER, this + ": this handler was rolled back; stop its work");
    }
  }

  /** Returns true if the message waits for a report, after which it is given to {@code send}. */
  boolean hold(Call call, Consumer<Call> send) {
    return type.durable && ended && instance.hold(!reported, new HeldMessages.Held(call, due -> {
      checkNotUndone();
      send.accept(due);
    }));
  }

  private synchronized boolean addIfOpen(Message tell) {
    if (ended) {
      return false;
    }
    Map<String, Object> headers = tell.headers().isEmpty() ? null : tell.headers();
    changes.add(changes.tells,
        new Object[] {tell.type(), tell.id(), tell.method(), headers, tell.payload()}, tell.size());
    return true;
  }

  /** Adds the headers of a message from this handler, and returns its latest deadline. */
  synchronized long stamp(Map<String, Object> headers, boolean ask) {
    if (ended && !type.durable) {
      return Clock.NEVER;
    }
    if (ended && (instance.isRolledBack() || discarded.getAsBoolean())) {
      throw new ShardbusException(
          ErrorCode.STALE_OWNER, this + " has been replaced; stop the work of this object");
    }
    if (discarded.getAsBoolean()) {
      throw new ShardbusException(ErrorCode.STALE_OWNER, this + " was discarded while this handler"
          + " ran; stop its work, and see the log for the cause");
    }
    if (ended) {
      checkNotUndone();
      instance.keep(); // the scan of the code may have missed this work
    }
    headers.put("$act", turn.activation);
    if (ended || !ask) {
      return Clock.NEVER;
    }
    Value inherited = turn.header("$chain");
    List<Object> chain = new ArrayList<>(
        inherited.isArrayValue() ? inherited.asArrayValue().list() : List.of());
    chain.add(List.of(type.name, turn.id, turn.number));
    while (Wire.array(chain.toArray()).length > CHAIN_BYTES) {
      chain.remove(0);
    }
    headers.put("$chain", chain);
    return turn.deadline();
  }
}
