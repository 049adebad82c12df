package io.shardbus;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * What an object's state should be: packed bytes, and the events since. It may be unknown. Only
 * {@link #mayHaveChanged} may be called without the lock of the {@link Guard}.
 */
final class Baseline<E> {
  private static final int SMALL_BYTES = 1024;

  private final Storage<E> storage;
  private final E entity;
  private final List<byte[]> events = new ArrayList<>();
  private volatile byte[] state;
  private int size; // of the last state that was known
  private long eventBytes;

  Baseline(Storage<E> storage, E entity) {
    this.storage = storage;
    this.entity = entity;
  }

  /** Whether packing the state costs no more than the rest of a call. */
  boolean isSmall() {
    return size <= SMALL_BYTES;
  }

  /** Null makes it unknown. */
  void set(byte[] packed) {
    state = packed;
    size = packed == null ? size : packed.length;
    events.clear();
    eventBytes = 0;
  }

  void take() {
    set(storage.pack(entity));
  }

  void takeIfUnknown() {
    if (state == null) {
      take();
    }
  }

  /** Follows an applied event. The events that are kept never outweigh the state. */
  void add(byte[] event) {
    if (state != null) {
      events.add(event);
      eventBytes += event.length;
      if (eventBytes > size) {
        expected();
      }
    }
  }

  byte[] expected() {
    if (!events.isEmpty()) {
      set(storage.replay(entity, state, events));
    }
    return state;
  }

  /** Whether the state is known to be as it should. */
  boolean holds() {
    return expected() != null && Arrays.equals(state, storage.pack(entity));
  }

  boolean mayHaveChanged() {
    byte[] known = state;
    return known != null && !Arrays.equals(known, storage.pack(entity));
  }

  /** Names a field that is known to have changed, or returns null. */
  String changedField() {
    if (storage.type.stateType == null || expected() == null) {
      return null;
    }
    byte[] now = storage.pack(entity);
    String field = Packed.difference(state, now);
    if (field == null || !storage.isReproducible(entity, state)) {
      set(now);
      return null;
    }
    return field;
  }

  /** Names a field that a recovery from an earlier state would get wrong, or returns null. */
  String fieldLostByReplay(byte[] earlier, List<byte[]> applied) {
    byte[] recovered = storage.replay(entity, earlier, applied);
    String field = recovered == null ? null : Packed.difference(storage.pack(entity), recovered);
    return field != null && storage.isReproducible(entity, earlier) ? field : null;
  }

  /** Undoes a change. A load function may expect a new object, so this one must go soon. */
  boolean restore() {
    try {
      storage.initial.load(entity, storage.read(state, storage.type.stateType, Source.STORE));
      return changedField() == null;
    } catch (RuntimeException unloadable) {
      return false;
    }
  }
}
