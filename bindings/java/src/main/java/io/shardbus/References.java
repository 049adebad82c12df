package io.shardbus;

import java.lang.reflect.Constructor;
import java.lang.reflect.Modifier;
import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Finds the mutable objects in a state, and redirects an entity's references to them. */
final class References {
  /** A field that refers to an object, itself or through an AtomicReference. */
  record Holder(Class<?> owner, String name, boolean isBox) {
    @Override
    public String toString() {
      return owner.getSimpleName() + "." + name;
    }
  }

  private static final int STATE_DEPTH = 8;
  private static final int ENTITY_DEPTH = 4;
  private static final int ITEMS_MAX = 64; // of each container in an initial state

  private static final ClassValue<List<Layouts.Slot>> ALL_FIELDS = new ClassValue<>() {
    @Override
    protected List<Layouts.Slot> computeValue(Class<?> type) {
      try {
        return Stream.<Class<?>>iterate(type, owner -> !CodeScan.isJdk(owner), Class::getSuperclass)
            .flatMap(owner -> Arrays.stream(owner.getDeclaredFields()))
            .filter(field -> !Modifier.isStatic(field.getModifiers()) && field.trySetAccessible())
            .map(field -> new Layouts.Slot(field, false)).toList();
      } catch (LinkageError lacksOptionalLibrary) {
        return List.of();
      }
    }
  };

  private final Layouts stored;

  References(Layouts stored) {
    this.stored = stored;
  }

  /** Returns, by their paths, the stored objects that can change or hold something that can. */
  Map<List<Object>, Object> mutableParts(Object state) {
    Map<List<Object>, Object> parts = new LinkedHashMap<>();
    collect(state, List.of(), parts);
    return parts;
  }

  private boolean collect(Object value, List<Object> path, Map<List<Object>, Object> parts) {
    if (value == null || value instanceof Enum || path.size() > STATE_DEPTH) {
      return false;
    }
    Class<?> type = value.getClass();
    boolean mutable = type.isArray() || value instanceof StringBuilder || value instanceof BitSet
        || type.getPackage() == AtomicReference.class.getPackage()
        || (value instanceof Map || value instanceof Collection)
            && !type.getName().matches(".*(Immutable|Unmodifiable|Empty|Singleton).*");
    for (Object step : steps(value).toList()) {
      mutable |= collect(child(value, step),
          Stream.concat(path.stream(), Stream.of(step)).toList(), parts);
      mutable |=
          step instanceof Layouts.Slot slot && !Modifier.isFinal(slot.field().getModifiers());
    }
    if (mutable) {
      parts.put(path, value);
    }
    return mutable;
  }

  private Stream<?> steps(Object value) {
    if (value instanceof Map<?, ?> map) {
      return map.keySet().stream().limit(ITEMS_MAX);
    }
    if (value instanceof List<?> list) {
      return Stream.iterate(0, index -> index + 1).limit(Math.min(list.size(), ITEMS_MAX));
    }
    return CodeScan.isJdk(value.getClass()) ? Stream.empty()
        : stored.of(value.getClass()).slots().stream().filter(slot -> !slot.ignored());
  }

  /** Returns null if the state has nothing there. */
  static Object at(Object state, List<Object> path) {
    return path.stream().reduce(state, References::child);
  }

  private static Object child(Object owner, Object step) {
    if (step instanceof Layouts.Slot slot) {
      return slot.field().getDeclaringClass().isInstance(owner) ? slot.read(owner) : null;
    }
    if (owner instanceof List<?> list) {
      return step instanceof Integer index && index < list.size() ? list.get(index) : null;
    }
    return owner instanceof Map<?, ?> map ? map.get(step) : null;
  }

  /** Returns the entity, and the objects in its fields and in theirs. */
  Set<Object> reachable(Object entity) {
    Set<Object> found = Collections.newSetFromMap(new IdentityHashMap<>());
    List<Object> level = List.of(entity);
    for (int depth = 0; depth <= ENTITY_DEPTH && !level.isEmpty(); depth++) {
      List<Object> next = new ArrayList<>();
      for (Object owner : level) {
        if (owner != null && found.add(owner)) {
          slots(owner).forEach(slot -> next.add(slot.read(owner)));
          next.add(owner instanceof AtomicReference<?> box ? box.get() : null);
        }
      }
      level = next;
    }
    return found;
  }

  /** Returns the fields of these objects that refer to the part. */
  static List<Holder> holders(Set<Object> owners, Object part) {
    List<Holder> found = new ArrayList<>();
    for (Object owner : owners) {
      for (Layouts.Slot slot : slots(owner)) {
        Object value = slot.read(owner);
        if (value == part || value instanceof AtomicReference<?> box && box.get() == part) {
          found.add(new Holder(owner.getClass(), slot.field().getName(), value != part));
        }
      }
    }
    return found;
  }

  private static List<Layouts.Slot> slots(Object owner) {
    return owner instanceof Caller || owner instanceof EntityRef || owner instanceof Context
        ? List.of() : ALL_FIELDS.get(owner.getClass());
  }

  /** Replaces objects by identity, except inside those that other entities have too. */
  void redirect(Object entity, Map<Object, Object> replacements, Predicate<Object> shared) {
    String name = entity.getClass().getSimpleName();
    if (redirectFields(entity, name, 0, replacements, shared) != entity) {
      throw unreachable(name, null);
    }
  }

  /** Returns the owner, or a changed copy if that is a record. */
  @SuppressWarnings("unchecked")
  private Object redirectFields(Object owner, String place, int depth,
      Map<Object, Object> replacements, Predicate<Object> shared) {
    if (depth > 0 && replacements.containsKey(owner)) {
      return replacements.get(owner);
    }
    if (owner == null || depth >= ENTITY_DEPTH || shared.test(owner)) {
      return owner;
    }
    if (owner instanceof AtomicReference) {
      ((AtomicReference<Object>) owner)
          .updateAndGet(old -> redirectFields(old, place, depth + 1, replacements, shared));
    }
    Map<String, Object> fields = new LinkedHashMap<>();
    boolean changed = false;
    try {
      for (Layouts.Slot slot : slots(owner)) {
        String name = slot.field().getName();
        Object old = slot.read(owner);
        Object now = redirectFields(old, place + "." + name, depth + 1, replacements, shared);
        fields.put(name, now);
        changed |= now != old;
        if (now != old && !(owner instanceof Record)) {
          slot.field().set(owner, now);
        }
      }
      return changed && owner instanceof Record ? construct(owner.getClass(), fields) : owner;
    } catch (ReflectiveOperationException | IllegalArgumentException e) {
      throw unreachable(place, e);
    }
  }

  private static Object construct(Class<?> record, Map<String, Object> fields)
      throws ReflectiveOperationException {
    List<RecordComponent> parts = Arrays.asList(record.getRecordComponents());
    Constructor<?> canonical = record.getDeclaredConstructor(
        parts.stream().map(RecordComponent::getType).toArray(Class<?>[]::new));
    canonical.setAccessible(true);
    return canonical.newInstance(parts.stream().map(part -> fields.get(part.getName())).toArray());
  }

  private static ShardbusException unreachable(String place, Exception cause) {
    return new ShardbusException(ErrorCode.INVALID_ARGUMENT, place + " keeps a part of the initial "
        + "state that is shared or has been replaced; make a new state for each entity, and reach "
        + "its parts only through it", cause);
  }
}
