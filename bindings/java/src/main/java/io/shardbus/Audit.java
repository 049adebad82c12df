package io.shardbus;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Chooses the calls of a durable type around which its state is compared. Thread-safe. */
final class Audit {
  private static final int FIRST_CALLS = 16;
  private static final int LATER_ONE_IN = 4096;
  private static final int CALLS_AFTER_REJECTION = 64;

  /** A handler or hook. Its counts are not locked, since a lost update only shifts the sample. */
  static final class Method {
    final String name;
    final boolean leavesWork;
    private boolean rejects;
    private long calls;
    private long rejectingUntil;

    private Method(String name, List<CodeScan.Callback> code) {
      this.name = name;
      List<CodeScan> scans = code.stream().map(CodeScan::new).toList();
      leavesWork = scans.stream().anyMatch(scan -> scan.leavesWork);
      rejects = scans.stream().anyMatch(scan -> scan.rejects);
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
  private final Map<String, Method> methods = new HashMap<>();
  private final Method withoutCode = new Method("a call", List.of());
  private final Method activation;
  private final Method deactivation;

  Audit(Definition<?> type) {
    type.methods.forEach((name, method) ->
        methods.put(name, new Method(name, List.of(method.code()))));
    construction = new Method("the factory", type.constructionCode);
    activation = new Method("onActivate", type.activationCode);
    deactivation = new Method("onDeactivate", type.deactivationCode);
  }

  Method of(Turn turn) {
    if (turn.calls.isEmpty()) {
      return turn.reason == null ? activation : deactivation;
    }
    return methods.getOrDefault(turn.calls.get(0).method(), withoutCode);
  }
}
