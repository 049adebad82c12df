package io.shardbus;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Arrays;
import java.util.Objects;

/** Keeps an entity object in step with its saved state, events and revision. */
final class Journal<E> {
  private final Definition<E> type;
  private final Codec codec;
  private E entity;
  private long revision;
  private long stateRevision;
  private byte[] stored; // a state that need not be written again

  Journal(Definition<E> type, Codec codec) {
    this.type = type;
    this.codec = codec;
  }

  long revision() {
    return revision;
  }

  /** Fills a new object from a moved state, from the node's recovery data, or from nothing. */
  void load(E object, byte[] data) {
    entity = object;
    if (!type.durable) {
      if (data != null && type.stateType != null) {
        type.load.accept(entity, codec.decode(data, type.stateType));
      }
      return;
    }
    Field recovery = Field.parse(data);
    revision = recovery.at(0).number();
    stateRevision = recovery.at(1).number();
    if (!recovery.at(3).isNil()) {
      long version = recovery.at(2).number();
      byte[] state = recovery.at(3).bytes();
      Object current = upgrade("State", version, state, type.stateType, type.upgradeState);
      type.load.accept(entity, current);
      stored = version == type.version && recovery.at(4).items().isEmpty() ? state : null;
    }
    for (Field event : recovery.at(4).items()) {
      Object current = upgrade(
          "Event", event.at(0).number(), event.at(1).bytes(), type.eventType, type.upgradeEvent);
      type.apply.accept(entity, current);
    }
  }

  private Object upgrade(
      String what, long version, byte[] data, Class<?> target, EntityType.Upgrade upgrade) {
    if (target == null) {
      throw new IllegalStateException("the store has a value that the type cannot read; declare "
          + (what.equals("State") ? "state(...)" : "events(...)"));
    }
    if (version == type.version) {
      return codec.decode(data, target);
    }
    if (version > type.version || upgrade == null) {
      throw new IllegalStateException("the stored data has version " + version + " and the type "
          + type.version + (version > type.version ? "; run newer code" : "; add upgrade" + what));
    }
    Object upgraded = upgrade.apply((int) version, codec.decode(data, JsonNode.class));
    Objects.requireNonNull(upgraded, "upgrade" + what + " returned null");
    return codec.decode(codec.encode(upgraded), target);
  }

  /** Applies the event as a recovery would see it, which also proves that it can be read. */
  void emit(Object event, Changes changes) {
    if (type.eventType == null || !type.eventType.isInstance(event)) {
      throw Checks.invalid(event + " is no event of " + type.name + "; declare it in events(...)");
    }
    byte[] data = codec.encode(event);
    Object replayed = codec.decode(data, type.eventType);
    if (type.durable) {
      changes.add(changes.events, data, data.length);
      revision++;
    }
    try {
      type.apply.accept(entity, replayed);
    } catch (RuntimeException | Error e) {
      changes.fail("applying an event failed: " + e); // even if the handler catches it
      throw e;
    }
  }

  /** Returns null if the type has no state. Throws while the object can still keep its state. */
  byte[] saveForMove() {
    if (type.stateType == null) {
      return null;
    }
    byte[] state = save();
    codec.decode(state, type.stateType);
    return state;
  }

  private byte[] save() {
    return codec.encode(type.save.apply(entity));
  }

  /** Adds a durable entity's state to the changes, if it changed or a snapshot is due. */
  void commit(Changes changes) {
    boolean hasEvents = type.eventType != null;
    if (changes.hasFailed() || changes.erase || type.stateType == null || hasEvents
        && (type.snapshotEvery == 0 || revision - stateRevision < type.snapshotEvery)) {
      return;
    }
    byte[] state = save();
    if (hasEvents || !Arrays.equals(state, stored)) {
      codec.decode(state, type.stateType); // fails this turn instead of every later recovery
      changes.reserve(state.length);
      changes.state = state;
      stored = hasEvents ? null : state;
      revision += hasEvents ? 0 : 1;
      stateRevision = revision;
    }
  }
}
