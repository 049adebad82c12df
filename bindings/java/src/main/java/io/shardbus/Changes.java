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
  byte[] view;
  byte[] initial; // the state before a new entity's first events; empty if it could not be saved
  boolean reindex; // the node has asked for the view
  boolean erase;
  boolean passivate;
  private final Map<Turn.Request, byte[]> replies = new IdentityHashMap<>(2);
  private final Map<Turn.Request, byte[]> refusals = new IdentityHashMap<>(2);
  private String failure;
  private String refusal; // why a durable turn is undone although it has not failed
  private boolean needsRecovery;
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

  void reject(Turn.Request request, String name, byte[] details) {
    refusals.put(request, Wire.rejection(request.correlation().value(), name, details));
  }

  /** Drops a durable turn's changes, because its handler has refused the call. */
  void undo(String text, boolean keepsObject) {
    refusal = refusal == null ? Wire.shorten(text) : refusal;
    needsRecovery |= !keepsObject;
    tells.clear();
    reminders.clear();
    erase = false;
  }

  boolean hasRefusals() {
    return !refusals.isEmpty();
  }

  void fail(String text) {
    failure = failure == null ? Wire.shorten(text) : failure;
  }

  /** For a durable turn, whether nothing of it is committed. */
  boolean isUndone() {
    return failure != null || refusal != null;
  }

  /** For a durable turn that may write, whether the object may differ from what is stored. */
  boolean spoilsObject() {
    return failure != null || needsRecovery;
  }

  boolean needView() {
    return view == null && !spoilsObject() && !erase
        && (state != null || !events.isEmpty() || reindex);
  }

  Report report(Turn turn, Definition<?> type, Welcome node) {
    boolean rollsBack = isUndone() && type.durable;
    boolean failed = failure != null || needsRecovery && !node.hasCalls();
    String why = failure != null ? failure : refusal;
    List<byte[]> answers = new ArrayList<>(1);
    for (Turn.Request request : turn.calls) {
      byte[] answer = refusals.getOrDefault(request, rollsBack ? null : replies.get(request));
      if (!request.correlation().isNil()
          || (answer != null || rollsBack) && !failed && node.hasCalls()) {
        answers.add(answer != null ? answer : Wire.error(
            request.correlation().value(), ErrorCode.HANDLER_FAILED.number(), why));
      }
    }
    if (spoilsObject()) {
      boolean replaced = type.restarts || type.durable && !type.onlyReads(turn);
      return new Report(failed ? Report.Outcome.FAILED : Report.Outcome.REFUSED,
          why.getBytes(UTF_8), answers, rollsBack ? List.of() : effects,
          replaced || passivate && !rollsBack);
    }
    if (rollsBack) { // it may still carry a state that background work had changed before
      return new Report(Report.Outcome.DONE, encode(type.version), answers, List.of(), false);
    }
    return new Report(Report.Outcome.DONE, type.durable ? encode(type.version) : state, answers,
        effects, erase || passivate);
  }

  private byte[] encode(int version) {
    if (initial != null) {
      return Wire.array(version, state, events, erase, tells, reminders, List.of(), view, initial);
    }
    if (view != null) {
      return Wire.array(version, state, events, erase, tells, reminders, List.of(), view);
    }
    boolean empty =
        state == null && !erase && events.isEmpty() && tells.isEmpty() && reminders.isEmpty();
    return empty ? null : Wire.array(version, state, events, erase, tells, reminders, List.of());
  }
}
