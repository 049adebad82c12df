package io.shardbus;

import java.lang.System.Logger.Level;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/** Keeps an entity object in step with its saved state, events and revision. */
final class Journal<E> {
  private final Definition<E> type;
  private final Storage<E> storage;
  private E entity;
  private long revision;
  private long stateRevision;
  private byte[] stored; // a state that need not be written again
  private List<InitialStates.Defaults> defaults = List.of();
  private volatile boolean isNew;
  private byte[] initial; // until its first snapshot, if its events alone would not recover it

  Journal(Storage<E> storage) {
    this.type = storage.type;
    this.storage = storage;
  }

  long revision() {
    return revision;
  }

  /** Fills a new object from a moved state, from the node's recovery data, or from nothing. */
  void load(E object, byte[] data) {
    entity = object;
    if (!type.durable) {
      if (data != null && type.stateType != null) {
        defaults = storage.initial.load(entity, storage.readMoved(data, entity));
      }
      return;
    }
    Field recovery = Field.parse(data);
    revision = recovery.at(0).number();
    stateRevision = recovery.at(1).number();
    isNew = recovery.at(3).isNil() && recovery.at(4).items().isEmpty();
    if (type.stateType != null) {
      storage.initial.unshare(entity);
      boolean unfixed = isNew || recovery.items().size() > 5 && !recovery.at(5).isNil();
      boolean varies = type.eventType != null && unfixed && storage.initial.mayVary(entity);
      initial = varies ? trySave(entity) : null;
    }
    if (!recovery.at(3).isNil()) {
      long version = recovery.at(2).number();
      byte[] state = recovery.at(3).bytes();
      byte[] current = upgrade("State", version, state, type.stateType, type.upgradeState);
      defaults = storage.initial.load(entity, storage.readState(current, source(version), entity));
      stored = version == type.version && recovery.at(4).items().isEmpty() ? state : null;
    }
    for (Field event : recovery.at(4).items()) {
      long version = event.at(0).number();
      byte[] current =
          upgrade("Event", version, event.at(1).bytes(), type.eventType, type.upgradeEvent);
      type.apply.accept(entity, storage.read(current, type.eventType, source(version)));
    }
    checkDefaults();
  }

  private void checkDefaults() {
    String problem = defaults.isEmpty() ? null : storage.initial.checkDefaults(entity, defaults);
    if (problem != null && type.durable) {
      throw Checks.invalid(problem);
    } else if (problem != null) { // refusing a move would lose the rest of the state too
      storage.logOnce(Level.ERROR, problem);
    }
  }

  private Source source(long version) {
    return version == type.version ? Source.STORE : Source.UPGRADE;
  }

  private byte[] upgrade(
      String what, long version, byte[] data, Class<?> target, EntityType.Upgrade upgrade) {
    if (target == null) {
      throw new IllegalStateException("the store has a value that the type cannot read; declare "
          + (what.equals("State") ? "state(...)" : "events(...)"));
    }
    if (version == type.version) {
      return data;
    }
    if (version > type.version || upgrade == null) {
      throw new IllegalStateException("the stored data has version " + version + " and the type "
          + type.version + (version > type.version ? "; run newer code" : "; add upgrade" + what));
    }
    return storage.upgrade(data, target, tree -> Objects.requireNonNull(
        upgrade.apply((int) version, tree), "upgrade" + what + " returned null"));
  }

  /** Applies the event as a recovery would see it, which also proves that it can be read. */
  void emit(Object event, Changes changes) {
    if (type.eventType == null || !type.eventType.isInstance(event)) {
      throw Checks.invalid(event + " is no event of " + type.name + "; declare it in events(...)");
    }
    Storage.Written written = storage.writeEvent(event);
    if (type.durable) {
      changes.add(changes.events, written.bytes(), written.bytes().length);
      revision++;
    }
    try {
      type.apply.accept(entity, written.copy());
    } catch (RuntimeException | Error e) {
      changes.fail("applying an event failed: " + e); // even if the handler catches it
      throw e;
    }
  }

  /** Returns null if the type has no state. Throws while the object can still keep its state. */
  byte[] saveForMove() {
    checkDefaults();
    return type.stateType == null ? null : storage.writeState(entity);
  }

  /** False if a strict state has a change in a field that its bytes lack. */
  boolean hidesNothing() {
    try {
      return !type.strictState || type.eventType != null || storage.writeState(entity) != null;
    } catch (RuntimeException hidden) {
      return false;
    }
  }

  private byte[] trySave(E fresh) {
    try {
      return storage.writeState(fresh);
    } catch (RuntimeException e) { // its first events may complete it
      return new byte[0];
    }
  }

  boolean isSnapshotDue() {
    return initial != null || isRegularSnapshotDue();
  }

  private boolean isRegularSnapshotDue() {
    return type.snapshotEvery > 0 && revision - stateRevision >= type.snapshotEvery;
  }

  /** Saves a durable entity's state or a due snapshot. Returns it, or null if none was made. */
  byte[] commit(Changes changes) {
    if (changes.isUndone() || changes.erase || type.stateType == null) {
      return null;
    }
    checkDefaults();
    if (type.eventType == null || isRegularSnapshotDue()) {
      return save(changes);
    }
    try {
      return initial != null && !changes.events.isEmpty() ? save(changes) : null;
    } catch (RuntimeException e) {
      storage.logOnce(Level.WARNING, "its initial state is not stored, so the factory must always "
          + "make the same one: " + e.getMessage());
      return null;
    }
  }

  void noteWrite() {
    isNew = false;
  }

  /** Whether nothing was stored when it was recovered, and no write has succeeded since. */
  boolean isNew() {
    return isNew;
  }

  /** Returns the state, and adds it to the changes unless the node has it. */
  byte[] save(Changes changes) {
    boolean hasEvents = type.eventType != null;
    if (initial != null) {
      changes.initial = initial;
      initial = null;
    }
    // Unchanged bytes are checked too, because the change may be in a field that they lack.
    byte[] state = storage.writeState(entity);
    if (hasEvents || !Arrays.equals(state, stored)) {
      changes.reserve(state.length);
      changes.state = state;
      stored = hasEvents ? null : state;
      revision += hasEvents ? 0 : 1;
      stateRevision = revision;
    }
    return state;
  }
}
