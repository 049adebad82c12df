package io.shardbus;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** Chooses the calls of a durable type around which its state is compared. Thread-safe. */
final class Audit {
  private static final int FIRST_CALLS = 16;
  private static final int LATER_ONE_IN = 4096;
  private static final int CALLS_AFTER_REJECTION = 64;

  /** A handler or hook. Its counts are not locked, since a lost update only shifts the sample. */
  static final class Method {
    final String name;
    final boolean leavesWork;
    private final boolean callsUnknown;
    private boolean rejects;
    private long calls;
    private long rejectingUntil;

    private Method(String name, List<CodeScan> scans, boolean startsExposed) {
      this.name = name;
      leavesWork =
          scans.stream().anyMatch(scan -> scan.leavesWork || startsExposed && scan.storesObjects);
      callsUnknown = scans.stream().anyMatch(scan -> scan.callsUnknown);
      rejects = scans.stream().anyMatch(scan -> scan.rejects);
    }

    /** An object is exposed if code outside its turns may be able to reach it. */
    boolean mayLeaveWork(boolean exposed) {
      return leavesWork || exposed && callsUnknown;
    }

    /** Counts a call, and returns whether it is in the sample. */
    boolean count() {
      return ++calls <= FIRST_CALLS || calls % LATER_ONE_IN == 0;
    }

    void noteRejection() {
      rejects = true;
      rejectingUntil = calls + CALLS_AFTER_REJECTION;
    }

    /** Whether packing the state before a call costs less than a recovery after it would. */
    boolean expectsRejection(boolean smallState) {
      return smallState ? rejects : calls <= rejectingUntil;
    }
  }

  /** The factory, the load function and apply, which may run before any handler. */
  final Method construction;
  final FieldUse fields = new FieldUse(); // by all code but the factory and the load function
  private final Set<Class<?>> made = new HashSet<>();
  private final Map<String, Method> methods = new HashMap<>();
  private final Method withoutCode = new Method("a call", List.of(), false);
  private final Method activation;
  private final Method deactivation;

  Audit(Definition<?> type) {
    Map<CodeScan.Callback, CodeScan> scans = new HashMap<>();
    for (int known = -1; known < made.size();) { // each class that is made may add overrides
      known = made.size();
      type.constructionCode.forEach(
          code -> scans.put(code, new CodeScan(code, made, new FieldUse())));
      Stream.of(type.applyCode, type.activationCode, type.deactivationCode,
              type.methods.values().stream().map(Definition.Method::code).toList())
          .flatMap(List::stream).forEach(code -> scans.put(code, new CodeScan(code, made, fields)));
    }
    construction = new Method("the factory", Stream.of(type.constructionCode, type.applyCode)
        .flatMap(List::stream).map(scans::get).toList(), false);
    activation =
        new Method("onActivate", type.activationCode.stream().map(scans::get).toList(), false);
    deactivation =
        new Method("onDeactivate", type.deactivationCode.stream().map(scans::get).toList(), false);
    type.methods.forEach((name, method) -> methods.put(name, new Method(name,
        List.of(scans.get(method.code())), construction.leavesWork || activation.leavesWork)));
  }

  Method of(Turn turn) {
    if (turn.calls.isEmpty()) {
      return turn.reason == null ? activation : deactivation;
    }
    return of(turn.calls.get(0).method());
  }

  Method of(String name) {
    return methods.getOrDefault(name, withoutCode);
  }
}
