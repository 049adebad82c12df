package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;

/** Collects what one turn produces, until its outcome is known (lib/wire/DURABLE.md). */
final class Changes {
  private static final long BYTES_MAX = 256 << 20;
  private static final int ITEM_OVERHEAD = 64;

  final List<byte[]> events = new ArrayList<>();
  final List<Object[]> tells = new ArrayList<>();
  final List<Object[]> reminders = new ArrayList<>();
  final List<byte[]> effects = new ArrayList<>();
  byte[] state;
  boolean erase;
  boolean passivate;
  private final Map<Turn.Request, byte[]> replies = new IdentityHashMap<>(2);
  private final Map<Turn.Request, byte[]> refusals = new IdentityHashMap<>(2);
  private String failure;
  private long size;

  /** Call before adding an item, so that the handler gets the error. */
  void reserve(int bytes) {
    if (size + bytes + ITEM_OVERHEAD > BYTES_MAX) {
      throw new ShardbusException(ErrorCode.TOO_LARGE, "the state, events and messages of one "
          + "handler exceed " + BYTES_MAX + " bytes; split the entity or the work");
    }
    size += bytes + ITEM_OVERHEAD;
  }

  <T> void add(List<T> list, T item, int bytes) {
    reserve(bytes);
    list.add(item);
  }

  void reply(Turn.Request request, byte[] payload) {
    replies.put(request, Wire.reply(request.correlation().value(), payload));
  }

  void refuse(Turn.Request request, int code, String text) {
    refusals.put(request, Wire.error(request.correlation().value(), code, text));
  }

  void fail(String text) {
    failure = failure == null ? Wire.shorten(text) : failure;
  }

  boolean hasFailed() {
    return failure != null;
  }

  Report report(Turn turn, Definition<?> type) {
    boolean rollsBack = hasFailed() && type.durable;
    List<byte[]> answers = new ArrayList<>(1);
    for (Turn.Request request : turn.calls) {
      if (!request.correlation().isNil()) {
        byte[] answer = refusals.getOrDefault(request, rollsBack ? null : replies.get(request));
        answers.add(answer != null ? answer : Wire.error(
            request.correlation().value(), ErrorCode.HANDLER_FAILED.number(), failure));
      }
    }
    if (hasFailed()) {
      boolean replaced = type.restarts || type.durable && !type.onlyReads(turn);
      return new Report(Report.Outcome.FAILED, failure.getBytes(UTF_8), answers,
          rollsBack ? List.of() : effects, replaced || passivate && !rollsBack);
    }
    return new Report(Report.Outcome.DONE, type.durable ? encode(type.version) : state, answers,
        effects, erase || passivate);
  }

  private byte[] encode(int version) {
    boolean empty =
        state == null && !erase && events.isEmpty() && tells.isEmpty() && reminders.isEmpty();
    return empty ? null : Wire.array(version, state, events, erase, tells, reminders, List.of());
  }
}
