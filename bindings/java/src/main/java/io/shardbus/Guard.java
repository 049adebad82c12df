package io.shardbus;

import java.lang.System.Logger.Level;

/**
 * Sees to it that every change of a durable object belongs to a turn. A change by background work
 * is committed with the next turn. It is undone instead if the type has events, or if it may stem
 * from a turn that was rolled back. Thread-safe; the application's save runs under its lock.
 */
final class Guard<E> {
  /** What is known about one running turn. */
  static final class Pass {
    private Audit.Method method;
    private boolean reads;
    private boolean starts;
    private boolean testing;
    private boolean compares;
    private boolean blames; // whether a change at its end has happened during the turn
    private boolean wasExposed;
    private byte[] start; // the state before it, on a testing node

    boolean leavesWork() {
      return method.mayLeaveWork(wasExposed);
    }
  }

  private final Storage<E> storage;
  private final Journal<E> journal;
  private final Baseline<E> baseline;
  private final boolean hasEvents;
  private volatile boolean exposed; // background work may exist
  private volatile boolean unsaved; // it has changed the state, and no report has that yet
  private boolean rejected; // the object was kept after a turn that was rolled back
  private boolean justRejected;
  private boolean retired; // it must be replaced before the next write
  private boolean served; // so that replacing it is progress

  Guard(Storage<E> storage, Journal<E> journal, E entity) {
    this.storage = storage;
    this.journal = journal;
    hasEvents = storage.type.eventType != null;
    exposed = storage.audit.construction.leavesWork;
    baseline = new Baseline<>(storage, entity);
    baseline.take();
  }

  /** Returns null if the turn must run on a new object. */
  synchronized Pass begin(Turn turn, boolean testing, Changes changes) {
    Pass pass = new Pass();
    pass.method = storage.audit.of(turn);
    pass.reads = storage.type.onlyReads(turn);
    pass.starts = turn.kind == Wire.ACTIVATE;
    pass.testing = testing;
    pass.wasExposed = exposed;
    if (turn.reason == StopReason.FAILED) { // the node ignores what this turn changes
      baseline.set(null);
    }
    if (retired && served && turn.isInvoke() && !pass.reads) {
      return null;
    }
    boolean small = baseline.isSmall();
    pass.blames = pass.method.count() || testing || justRejected || turn.onlySaves()
        || small && (pass.reads || exposed || rejected) || turn.reason != null && exposed;
    pass.compares = pass.blames || pass.reads && exposed;
    justRejected = false;
    String field = pass.blames && !pass.starts ? baseline.changedField() : null;
    if (field != null && !settleStrayChange(field)) {
      if (served && turn.isInvoke()) {
        return null;
      }
      undoChange(field, changes);
    }
    if (pass.method.leavesWork) {
      exposed = true;
    }
    if (pass.compares || exposed || pass.method.expectsRejection(small)) {
      baseline.takeIfUnknown();
    }
    pass.start = testing && hasEvents ? baseline.expected() : null;
    return pass;
  }

  /** Returns whether the change is to be committed, and not undone. */
  private boolean settleStrayChange(String field) {
    if (hasEvents || retired || rejected && !exposed) {
      storage.logOnce(Level.ERROR, field + " was changed outside " + (hasEvents ? "apply" : "a "
          + "handler") + ", and that is undone; let background work tell the entity instead");
      retired = true;
      return false;
    }
    exposed = true;
    unsaved = true;
    baseline.take();
    return true;
  }

  private void undoChange(String field, Changes changes) {
    retired = true;
    if (!baseline.restore()) {
      changes.fail(field + " was changed outside a handler or apply; let background work tell the "
          + "entity instead");
    }
  }

  synchronized void emit(Object event, Pass pass, Changes changes) {
    boolean packs = pass.compares && (baseline.isSmall() || changes.events.isEmpty());
    if (packs) {
      checkOutsideApply(pass, changes);
    }
    journal.emit(event, changes);
    if (packs) {
      baseline.take();
    } else if ((exposed || pass.testing) && storage.type.stateType != null) {
      baseline.add(changes.events.get(changes.events.size() - 1));
    } else {
      baseline.set(null);
    }
  }

  private void checkOutsideApply(Pass pass, Changes changes) {
    String field = baseline.changedField();
    if (field == null) {
      return;
    }
    report(pass, changes, field + " outside apply; emit an event for it");
    if (exposed && !pass.starts) { // background work looks the same
      undoChange(field, changes);
    } else {
      baseline.take();
    }
  }

  private void report(Pass pass, Changes changes, String what) {
    String text = pass.method.name + (pass.wasExposed ? " or background work" : "") + " changed "
        + what;
    storage.logOnce(Level.ERROR, text);
    if (pass.testing) {
      changes.fail(text);
      retired = true;
    }
  }

  /** Adds the state to the changes of a handler or hook that may write, if that is due. */
  synchronized void commit(Pass pass, Changes changes) {
    if (changes.erase) {
      baseline.set(null);
    }
    if (changes.isUndone() || changes.erase) {
      return;
    }
    if (hasEvents && (pass.compares || exposed && journal.isSnapshotDue())) {
      checkOutsideApply(pass, changes);
    }
    byte[] state = journal.commit(changes);
    if (state != null) {
      baseline.set(state);
    } else if (storage.type.stateType == null && changes.events.isEmpty()) {
      baseline.set(null); // without a declared state, a handler may fill a cache
    }
    if (pass.start != null && !changes.events.isEmpty() && !changes.isUndone()) {
      checkReplay(pass, changes);
    }
  }

  private void checkReplay(Pass pass, Changes changes) {
    String field = baseline.fieldLostByReplay(pass.start, changes.events);
    if (field != null) {
      changes.fail("after " + pass.method.name + ", " + field + " would be recovered with another "
          + "value; let apply use only the event and the state");
    }
  }

  /** Whether the object may stay although a handler that may write has rejected its call. */
  synchronized boolean survivesRejection(Pass pass, Changes changes) {
    pass.method.noteRejection();
    rejected = true;
    justRejected = true;
    return !pass.leavesWork() && changes.events.isEmpty() && baseline.holds()
        && journal.hidesNothing();
  }

  /**
   * Adds what background work has changed. Returns false if a reader has seen a change that is
   * undone, and so must run again. The caller holds the lock until it has posted the report, so
   * that no other reader's reply overtakes the change.
   */
  boolean end(Pass pass, Changes changes) {
    if (pass.reads) {
      retired |= changes.isUndone() && pass.leavesWork();
      String field = pass.compares ? baseline.changedField() : null;
      if (field != null && !settleChangeDuringRead(field, pass, changes)) {
        return false;
      }
    }
    served |= !pass.starts;
    if (unsaved && !changes.spoilsObject() && !changes.erase && changes.state == null) {
      baseline.set(journal.save(changes));
    }
    return true;
  }

  private boolean settleChangeDuringRead(String field, Pass pass, Changes changes) {
    if (pass.blames) {
      report(pass, changes, field + " in a reader; register the method with handler(...)");
    }
    if (pass.wasExposed && !pass.testing) {
      return settleStrayChange(field) || !served;
    }
    retired |= changes.isUndone();
    if (!retired) {
      baseline.take();
    }
    return true;
  }

  boolean isExposed() {
    return exposed;
  }

  /** Notes that a report with all changes so far is on its way. */
  void reported() {
    if (unsaved) {
      unsaved = false;
    }
  }

  /**
   * Whether a message from outside a turn may show a change that is not reported. This takes no
   * lock, because the sender may hold one that the application's save needs.
   */
  boolean mayHaveChanged(boolean idle) {
    if (idle) {
      exposed = true;
    }
    return exposed && storage.type.stateType != null && (baseline.mayHaveChanged() || unsaved);
  }
}
