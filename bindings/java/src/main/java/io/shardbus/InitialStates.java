package io.shardbus;

import java.lang.System.Logger.Level;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;

/**
 * Deals with the state that a type's factory makes: no two entities share a mutable part of it,
 * aliases of it follow a load, and it is stored if it could not be made again. Thread-safe.
 */
final class InitialStates<E> {
  /** The first object, before any handler. The references are weak, so that it can leave memory. */
  private record First(byte[] state, Map<List<Object>, WeakReference<Object>> parts,
      List<WeakReference<Object>> reachable) {}

  /** A part of the initial state that an object keeps beside the loaded one, and its content. */
  record Defaults(List<Object> path, Object part, byte[] packed, List<References.Holder> fields) {}

  private final Storage<E> storage;
  private final Definition<E> type;
  private final References references;
  private final Set<List<Object>> copiedPaths = ConcurrentHashMap.newKeySet();
  private final Set<List<Object>> aliasPaths = ConcurrentHashMap.newKeySet(); // seen to be written
  private FieldUse fields;
  private First first;
  private E spare; // made only if there is no other way to learn what varies and what is shared
  private volatile boolean varies;

  InitialStates(Storage<E> storage, References references) {
    this.storage = storage;
    this.type = storage.type;
    this.references = references;
  }

  /** Gives a new object its own copy of each part that the first one has too. */
  void unshare(E entity) {
    First known = firstUnlessThis(entity);
    if (known == null || known.parts().isEmpty() || known.state() == null) {
      return;
    }
    Object state = stateOf(entity);
    List<List<Object>> paths = sharedPaths(known, state);
    if (paths.isEmpty()) {
      return;
    }
    copiedPaths.addAll(paths);
    // The first entity may have changed the original by now.
    Object pristine = storage.read(known.state(), type.stateType, Source.STORE);
    Map<Object, Object> copies = new IdentityHashMap<>();
    for (List<Object> path : paths) {
      List<Object> field = path.stream().takeWhile(Layouts.Slot.class::isInstance).toList();
      copies.put(References.at(state, path), References.at(pristine, path));
      copies.put(References.at(state, field), References.at(pristine, field));
    }
    copies.entrySet().removeIf(copy -> !canStandIn(copy.getKey(), copy.getValue()));
    Set<Object> shared = Collections.newSetFromMap(new IdentityHashMap<>());
    known.reachable().forEach(each -> shared.add(each.get()));
    references.redirect(entity, copies, shared::contains);
    if (!sharedPaths(known, stateOf(entity)).isEmpty()) {
      storage.logOnce(Level.ERROR, "its entities share a mutable part of their state, which cannot "
          + "be copied; let the factory make a new state each time");
    }
  }

  private static boolean canStandIn(Object part, Object copy) {
    return copy != null && (Containers.items(part) == null || Containers.items(copy) == null
        ? part.getClass() == copy.getClass()
        : Containers.behaviour(part).equals(Containers.behaviour(copy)));
  }

  private static List<List<Object>> sharedPaths(First known, Object state) {
    return known.parts().keySet().stream().filter(path -> {
      Object part = References.at(state, path);
      return part != null && known.parts().get(path).refersTo(part);
    }).toList();
  }

  private synchronized First firstUnlessThis(E entity) {
    if (first != null) {
      return first;
    }
    Map<List<Object>, WeakReference<Object>> parts = new HashMap<>();
    references.mutableParts(stateOf(entity))
        .forEach((path, part) -> parts.put(path, new WeakReference<>(part)));
    first = new First(storage.pack(entity), parts, parts.isEmpty() ? List.of()
        : references.reachable(entity).stream().map(WeakReference::new).toList());
    return null;
  }

  /**
   * Calls the load function, and redirects the fields that still refer to the former state.
   * Returns the parts that stay as they are, for {@link #checkDefaults}.
   */
  List<Defaults> load(E entity, Object saved) {
    Map<List<Object>, Object> before = references.mutableParts(stateOf(entity));
    type.load.accept(entity, saved);
    if (before.isEmpty()) {
      return List.of();
    }
    Object state = stateOf(entity);
    Map<Object, Object> moved = new IdentityHashMap<>();
    before.forEach((path, part) -> moved.put(part, References.at(state, path)));
    moved.entrySet().removeIf(part -> part.getValue() == null || part.getValue() == part.getKey());
    Set<Object> owners = moved.isEmpty() ? Set.of() : references.reachable(entity);
    moved.keySet().retainAll(owners);
    List<Defaults> kept = new ArrayList<>(0);
    if (!moved.isEmpty()) {
      E other = spare();
      Set<Object> shared = other == null ? Set.of() : references.reachable(other);
      // What all entities start from may be kept as their defaults, which must not change.
      before.forEach((path, part) -> {
        if ((shared.contains(part) || copiedPaths.contains(path)) && moved.remove(part) != null) {
          storage.logOnce(Level.WARNING, "a field keeps a shared " + part.getClass().getName()
              + " of the initial state, and writes to it are not stored; make that immutable, or "
              + "make one for each entity");
        } else if (moved.containsKey(part) && isKeptAsDefaults(owners, part, state, path)) {
          moved.remove(part);
          kept.add(
              new Defaults(path, part, storage.packPart(part), References.holders(owners, part)));
        }
      });
      references.redirect(entity, moved, owner -> shared.contains(owner)
          || kept.stream().anyMatch(defaults -> defaults.part() == owner));
    }
    return kept;
  }

  /**
   * Whether handlers put another object in this place of the state, and only read the original.
   * Otherwise the two are one object for as long as an entity lives, and so must be after a load.
   */
  private boolean isKeptAsDefaults(
      Set<Object> owners, Object part, Object state, List<Object> path) {
    FieldUse use = fields();
    List<References.Holder> inState = References.holders(owners, References.at(state, path));
    if (aliasPaths.contains(path) || References.holders(owners, part).stream().anyMatch(
        field -> !inState.contains(field) && (use.isChanged(field) || use.isAssigned(field)))) {
      return false;
    }
    // A new record around a part that is changed in place carries that part on.
    return inState.stream().anyMatch(use::isAssigned) || inState.stream().noneMatch(use::isChanged)
        && IntStream.range(0, path.size()).anyMatch(depth -> References
            .holders(owners, References.at(state, path.subList(0, depth))).stream()
            .anyMatch(path.get(depth) instanceof Layouts.Slot ? use::isAssigned
                : field -> use.isAssigned(field) || use.isChanged(field)));
  }

  private synchronized FieldUse fields() {
    if (fields == null) {
      fields = (type.durable ? storage.audit : new Audit(type)).fields;
    }
    return fields;
  }

  /**
   * Describes a write to defaults, which no commit would store, or returns null. In later objects
   * those fields follow the loaded state.
   */
  String checkDefaults(E entity, List<Defaults> kept) {
    String problem = null;
    for (Iterator<Defaults> rest = kept.iterator(); rest.hasNext();) {
      Defaults each = rest.next();
      if (Arrays.equals(each.packed(), storage.packPart(each.part()))) {
        continue;
      }
      rest.remove();
      if (References.at(stateOf(entity), each.path()) != each.part()) {
        aliasPaths.add(each.path());
        problem = "a part of the initial state was changed through " + each.fields()
            + " after a load had replaced it; reach the parts of the state only through the state";
      }
    }
    return problem;
  }

  /** Whether the first events of this new entity need a snapshot. */
  boolean mayVary(E entity) {
    if (varies) {
      return true;
    }
    byte[] state = storage.pack(entity);
    boolean differs = !Arrays.equals(state, firstUnlessThis(entity).state());
    if (state != null && (differs || !Packed.isBlank(state) && (type.snapshotEvery > 0
        || Packed.hasTime(state) || !Arrays.equals(state, storage.pack(spare()))))) {
      varies = true;
    }
    return varies;
  }

  private synchronized E spare() {
    try {
      spare = spare == null ? type.factory.get() : spare;
    } catch (RuntimeException e) {
      Link.LOG.log(Level.DEBUG, "the factory of " + type.name + " gives no spare object", e);
    }
    return spare;
  }

  private Object stateOf(E entity) {
    try {
      return type.save.apply(entity);
    } catch (RuntimeException notYet) {
      return null; // a new entity need not have a state
    }
  }
}
