package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.type.TypeReference;
import java.lang.reflect.Type;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.msgpack.value.Value;

/**
 * The address of an entity, with settings for calls to it. Immutable and thread-safe.
 *
 * <p>A payload is anything that Jackson can write, such as a record, or null. Messages to one
 * entity are handled in order, at most once.
 */
public final class EntityRef {
  private record Settings(long timeoutMs, RetryPolicy retry, byte[] operation, Trace trace) {}

  // The most that a poll adds to the watched payload: a type, a method, a cursor and their headers.
  private static final int POLL_BYTES = Wire.TYPE_BYTES + Wire.METHOD_BYTES + 64 + 12;
  // The most that a stored tell adds to its payload: a type and three headers.
  private static final int ENQUEUE_BYTES = Wire.TYPE_BYTES + 8;

  private final Link link;
  private final Context sender; // null outside handlers
  private final String type;
  private final byte[] id;
  private final Settings settings;

  EntityRef(Link link, Context sender, String type, byte[] id) {
    Checks.text("the entity type", type, 1, Wire.TYPE_BYTES);
    this.link = link;
    this.sender = sender;
    this.type = type;
    this.id = Checks.bytes("the entity id", id, 0, Wire.ID_BYTES);
    this.settings = new Settings(
        link.timeoutMs, link.retry, null, sender == null ? null : sender.trace().orElse(null));
  }

  private EntityRef(EntityRef base, Settings settings) {
    this.link = base.link;
    this.sender = base.sender;
    this.type = base.type;
    this.id = base.id;
    this.settings = settings;
  }

  /** Returns a reference whose asks, and {@link #tellWait}, have this timeout. */
  public EntityRef withTimeout(Duration timeout) {
    return new EntityRef(this, new Settings(Checks.millis("timeout", timeout, 1),
        settings.retry(), settings.operation(), settings.trace()));
  }

  /** Returns a reference whose asks are retried, or with null are not. Tells never are. */
  public EntityRef withRetry(RetryPolicy policy) {
    return new EntityRef(
        this, new Settings(settings.timeoutMs(), policy, settings.operation(), settings.trace()));
  }

  /**
   * Returns a reference for one operation, named by 1 to 64 bytes. The entity handles its first
   * message, repeats get the first reply, and a different message gets OPERATION_CONFLICT.
   */
  public EntityRef withOperation(String operation) {
    return withOperation(Checks.text("the operation id", operation, 1, 64));
  }

  /** As {@link #withOperation(String)}, with a binary id. */
  public EntityRef withOperation(byte[] operation) {
    return new EntityRef(this, new Settings(settings.timeoutMs(), settings.retry(),
        Checks.bytes("the operation id", operation, 1, 64), settings.trace()));
  }

  /** Returns a reference that sends these W3C headers. Null or malformed ones are ignored. */
  public EntityRef withTrace(String traceparent, String tracestate) {
    Trace trace = Trace.parse(traceparent, tracestate);
    return trace == null ? this : new EntityRef(
        this, new Settings(settings.timeoutMs(), settings.retry(), settings.operation(), trace));
  }

  /**
   * Queues a message that gets no reply, without blocking.
   *
   * @throws ShardbusException OVERLOADED, TOO_LARGE, INVALID_ARGUMENT or STOPPED; nothing is sent
   */
  public void tell(String method, Object payload) {
    Message tell = prepareTell(method, payload);
    if (tell != null) {
      link.pressure.check(tell);
      link.capacity.reserve(tell);
      link.submit(Call.tell(tell));
    }
  }

  /** As {@link #tell}, but waits up to the timeout before it throws OVERLOADED. */
  public void tellWait(String method, Object payload) throws InterruptedException {
    Message tell = prepareTell(method, payload);
    if (tell == null) {
      return;
    }
    try {
      link.pressure.check(tell);
      link.capacity.reserve(tell);
    } catch (ShardbusException full) {
      long deadline = Clock.now() + settings.timeoutMs();
      Threads.block(() -> {
        link.pressure.await(tell, deadline);
        link.capacity.reserve(tell, deadline);
      });
    }
    link.submit(Call.tell(tell));
  }

  /** Returns null if the tell went to a durable entity's outbox, or waits for its changes. */
  private Message prepareTell(String method, Object payload) {
    Map<String, Object> headers = headers();
    Message tell = message(method, headers, payload, false);
    if (sender == null) {
      return tell;
    }
    if (sender.addToOutbox(tell)) {
      return null;
    }
    sender.stamp(headers, false);
    return sender.hold(Call.tell(tell), due -> {
      link.capacity.reserve(tell);
      link.submit(due);
    }) ? null : tell;
  }

  /**
   * Sends a message and decodes the reply; {@code Void.class} ignores it. The future completes
   * once, on a thread that may block, and every failure is a {@link ShardbusException} in it.
   * Cancelling this future, but not one derived from it, removes the ask from its queue, ends
   * retries, and signals a running handler that is {@link EntityType#cancellable}.
   */
  public <R> CompletableFuture<R> ask(String method, Object payload, Class<R> replyType) {
    return send(method, payload, replyType, false);
  }

  /** As {@link #ask(String, Object, Class)}, for a generic reply type. */
  public <R> CompletableFuture<R> ask(String method, Object payload, TypeReference<R> replyType) {
    return send(method, payload, replyType.getType(), false);
  }

  /**
   * Stores a message, and completes once it is committed, even if the type has no worker now. The
   * entity then handles it once, in the order of these calls, or it becomes a dead letter.
   * Timeouts, operation ids, retries and cancellation are those of an ask. Like an ask, it is not
   * undone when the handler that sent it rolls back.
   *
   * <p>It fails with MAILBOX_FULL if the entity's stored queue is full, with CONFIG_MISMATCH if the
   * node has no store, and with VERSION_MISMATCH if a node is too old.
   */
  public CompletableFuture<Void> enqueue(String method, Object payload) {
    return send(method, payload, Void.class, true);
  }

  /**
   * Follows the result of a read-only method; nothing is sent before the first read. The settings
   * of this reference, such as its timeout, do not apply.
   *
   * @throws ShardbusException TOO_LARGE, or INVALID_ARGUMENT, also for a handler's reference
   */
  public <R> Watch<R> watch(String method, Object payload, Class<R> valueType) {
    return openWatch(method, payload, valueType);
  }

  /** As {@link #watch(String, Object, Class)}, for a generic type. */
  public <R> Watch<R> watch(String method, Object payload, TypeReference<R> valueType) {
    return openWatch(method, payload, valueType.getType());
  }

  private <R> Watch<R> openWatch(String method, Object payload, Type valueType) {
    Checks.text("the method", method, 0, Wire.METHOD_BYTES);
    Checks.require(sender == null,
        "a handler's reference cannot watch " + type + "." + method + "; use that of a Client");
    byte[] packed = link.codec.encode(payload, link.payloadLimit() - POLL_BYTES);
    return new Watch<>(
        link, new Message(type, id, method, Map.of(), packed), Objects.requireNonNull(valueType));
  }

  /**
   * Follows the committed events after a revision. Use a sealed interface for several kinds, or
   * {@code Object.class} for plain values. The settings of this reference do not apply.
   *
   * @throws ShardbusException INVALID_ARGUMENT for a handler's reference
   */
  public <E> Follower<E> follow(long after, Class<E> eventType) {
    return follow(Long.toString(after), eventType);
  }

  /**
   * As {@link #follow(long, Class)}, after an event's cursor, "oldest" or "now". Nothing is sent
   * before the first read, so "now" is the time of that.
   */
  public <E> Follower<E> follow(String after, Class<E> eventType) {
    return new Follower<>(
        pages(EventPages.FOLLOW, HistoryQuery.after(after).limit(EventPages.LIMIT_MAX), eventType));
  }

  /**
   * Reads one page of events within the timeout. Large events make it shorter, so only an empty
   * page is the end. The future fails with the errors of {@link #follow(long, Class)}.
   */
  public <E> CompletableFuture<List<CommittedEvent<E>>> history(
      HistoryQuery query, Class<E> eventType) {
    try {
      return pages(EventPages.HISTORY, query, eventType).first(settings.timeoutMs());
    } catch (ShardbusException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private <E> EventPages<E> pages(String method, HistoryQuery query, Class<E> eventType) {
    Checks.require(sender == null,
        "a handler's reference cannot read the events of " + type + "; use that of a Client");
    Value payload = Field.parse(query.packed()).value(); // which no mapper changes
    return new EventPages<>(link, openWatch(method, payload, Value.class), eventType);
  }

  /** Starts the entity. The result is true if it was not active. */
  public CompletableFuture<Boolean> activate() {
    return ask("$activate", null, Boolean.class);
  }

  /** Stops the entity and discards its state, unless that is durable. True if it was active. */
  public CompletableFuture<Boolean> passivate() {
    return ask("$passivate", null, Boolean.class);
  }

  private <R> CompletableFuture<R> send(
      String method, Object payload, Type replyType, boolean stored) {
    Objects.requireNonNull(replyType);
    CompletableFuture<R> result = new CompletableFuture<>();
    if (sender != null) {
      sender.cancellation.include(result);
      sender.noteAsk(result);
    }
    try {
      Map<String, Object> headers = headers();
      long deadline = Math.min(
          Clock.now() + settings.timeoutMs(),
          sender == null ? Clock.NEVER : sender.stamp(headers, true));
      boolean generatesId = settings.retry() != null && settings.operation() == null;
      // The id of a stored tell outlives the call, and reserved types need no slot.
      // $keep and $repeat always fit: other headers take less than half of the room.
      IdSlot slot = generatesId && !stored && !type.startsWith("$")
          && deadline - Clock.now() <= IdSlot.MAX_KEEP_MS ? new IdSlot() : null;
      if (generatesId) {
        headers.put("op", slot == null ? UUID.randomUUID().toString() : slot.id);
        // Nobody can repeat this id after the deadline, so the node may forget it then.
        headers.put("$keep", Math.max(1, deadline - Clock.now()));
      }
      Call call = new Call(message(method, headers, payload, stored), deadline, false, result,
          (reply, e) -> link.complete(result, e, () -> link.codec.decode(reply, replyType)));
      call = stored || settings.operation() == null ? call : withOldForm(call, payload);
      if (sender == null || !sender.hold(call, due -> start(due, slot))) {
        start(call, slot);
      }
    } catch (ShardbusException e) {
      result.completeExceptionally(e);
    }
    return result;
  }

  private void start(Call call, IdSlot slot) {
    if (settings.retry() == null) {
      link.ask(call);
    } else {
      new RetriedAsk(link, settings.retry(), call, slot).attempt();
    }
  }

  /** After a conflict, sends the payload once more as 0.2.0 did, which may have used the id. */
  private Call withOldForm(Call call, Object payload) {
    Message ask = call.message();
    byte[] old;
    try {
      old = link.oldOperationCodec.encode(payload, link.payloadLimit());
    } catch (ShardbusException neverSent) {
      return call;
    }
    if (Arrays.equals(old, ask.payload())) {
      return call;
    }
    return new Call(ask, call.deadline(), false, call.result(), (reply, error) -> {
      // RetriedAsk wraps a conflict that follows an attempt with an unknown outcome.
      ShardbusException last =
          error != null && error.getCause() instanceof ShardbusException cause ? cause : error;
      if (last == null || last.code() != ErrorCode.OPERATION_CONFLICT) {
        call.done().accept(reply, error);
      } else {
        start(new Call(new Message(type, id, ask.method(), ask.headers(), old, ask.origin()),
            call.deadline(), false, call.result(), call.done()), null);
      }
    });
  }

  private Map<String, Object> headers() {
    Map<String, Object> headers = new HashMap<>();
    if (settings.operation() != null) {
      headers.put("op", settings.operation());
      if (IdSlot.isSlotId(settings.operation())) {
        // It comes from an earlier call, which the slot's next use would let the store forget.
        IdSlot.discardAll();
        headers.put("$repeat", true);
      }
    }
    if (settings.trace() != null) {
      headers.put("traceparent", settings.trace().traceparent());
      headers.compute("tracestate", (key, absent) -> settings.trace().tracestate());
    }
    return headers;
  }

  private Message message(
      String method, Map<String, Object> headers, Object payload, boolean stored) {
    Checks.text("the method", method, 0, Wire.METHOD_BYTES);
    boolean isOperation = settings.operation() != null;
    Codec codec = sender != null
        ? sender.codec(isOperation) : isOperation ? link.operationCodec : link.codec;
    Message.Origin origin = sender == null ? null : sender.origin;
    if (stored) {
      byte[] packed = codec.encode(payload, link.payloadLimit() - ENQUEUE_BYTES);
      return new Message(Wire.ENQUEUE_TYPE, id, method, headers, Wire.array(type, packed), origin);
    }
    return new Message(
        type, id, method, headers, codec.encode(payload, link.payloadLimit()), origin);
  }

  @Override
  public String toString() {
    return type + "/" + new String(id, UTF_8);
  }
}
