package io.shardbus;

import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.Spliterator;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.PriorityBlockingQueue;

/** Finds how a map or collection behaves, which its stored items do not say. */
final class Containers {
  private static final ClassValue<Boolean> IS_CUSTOM = new ClassValue<>() {
    @Override
    protected Boolean computeValue(Class<?> type) {
      boolean adds = false;
      Class<?> base = type;
      for (; base.getClassLoader() != null; base = base.getSuperclass()) {
        adds |= !base.isAnonymousClass() || base.getDeclaredMethods().length > 0;
      }
      return adds && base != Object.class && !Modifier.isAbstract(base.getModifiers());
    }
  };

  private Containers() {}

  /** Returns a map's keys, a collection itself, or null. */
  static Collection<?> items(Object value) {
    if (value instanceof Map<?, ?> map) {
      return map.keySet();
    }
    return value instanceof Collection<?> collection ? collection : null;
  }

  // A spliterator also sees through the unmodifiable and synchronized wrappers.
  static boolean isOrdered(Collection<?> items) {
    return items instanceof EnumSet || items instanceof CopyOnWriteArraySet
        || items.spliterator().hasCharacteristics(Spliterator.ORDERED);
  }

  /** Whether an application has extended a complete container, such as HashMap. */
  static boolean isCustom(Object container) {
    return IS_CUSTOM.get(container.getClass());
  }

  /** Returns null for the natural order, and for a container that does not sort. */
  static Comparator<?> comparator(Object container) {
    if (container instanceof PriorityQueue<?> queue) {
      return queue.comparator();
    }
    if (container instanceof PriorityBlockingQueue<?> queue) {
      return queue.comparator();
    }
    Spliterator<?> items = items(container).spliterator();
    return items.hasCharacteristics(Spliterator.SORTED) ? items.getComparator() : null;
  }

  /** Containers with equal items and the same description can stand in for each other. */
  static String behaviour(Object container) {
    if (container instanceof ArrayList && !isCustom(container)) {
      return "list";
    }
    String kind = container instanceof Map ? "map" : container instanceof Set ? "set" : "list";
    if (isCustom(container) || container instanceof IdentityHashMap) {
      kind = container.getClass().getName();
    }
    if (container instanceof PriorityQueue || container instanceof PriorityBlockingQueue
        || items(container).spliterator().hasCharacteristics(Spliterator.SORTED)) {
      Comparator<?> order = comparator(container);
      return "sorted " + kind + (order == null ? "" : " with a " + order.getClass().getName());
    }
    if (container instanceof BlockingQueue<?> queue) {
      return "queue for " + ((long) queue.remainingCapacity() + queue.size()) + " items";
    }
    return container.getClass() == LinkedHashMap.class && ordersByAccess(container)
        ? "map in access order" : kind;
  }

  // LinkedHashMap has no getter for this.
  @SuppressWarnings("unchecked")
  private static boolean ordersByAccess(Object map) {
    Map<Object, Object> copy = (Map<Object, Object>) ((LinkedHashMap<?, ?>) map).clone();
    copy.clear();
    copy.put(0, 0);
    copy.put(1, 1);
    copy.get(0);
    return copy.keySet().iterator().next().equals(1);
  }
}
