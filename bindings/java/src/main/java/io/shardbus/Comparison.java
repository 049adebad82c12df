package io.shardbus;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.databind.JsonNode;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import org.msgpack.value.Value;

/**
 * Compares a value with its decoded copy, field by field. An application's equals cannot do this:
 * it may be missing, or look only at an id.
 */
final class Comparison {
  /** A container that keeps its items but not its behaviour. The place has no keys or indexes. */
  record Reshaped(String place, String was, String becomes, boolean hasComparator) {
    String explain() {
      return place + " is a " + was + " and would come back as a " + becomes + "; declare its "
          + "class, such as TreeMap, or rebuild it in the constructor or when the state is loaded";
    }
  }

  private static final int PATH_CHARACTERS = 300;

  final Set<Reshaped> reshaped = new LinkedHashSet<>();
  /** The differences that are allowed unless the type is strict, one for each field. */
  final Set<String> conversions = new LinkedHashSet<>();
  /** The first loss of content or type, with its path and a remedy, or null. */
  String loss;
  private final Layouts layouts;
  private final String root;
  private final List<Object> path = new ArrayList<>();
  private final Map<Object, Object> seen = new IdentityHashMap<>(4);

  Comparison(Layouts layouts, String root, Object value, Object copy) {
    this.layouts = layouts;
    this.root = root;
    compare(value, copy);
  }

  /** Returns null if the copy is exact. */
  String problem() {
    return loss != null || reshaped.isEmpty() ? loss : reshaped.iterator().next().explain();
  }

  private void compareAt(Object step, Object value, Object copy) {
    if (loss == null && value != copy) {
      path.add(step);
      compare(value, copy);
      path.remove(path.size() - 1);
    }
  }

  private void compare(Object value, Object copy) {
    if (value == copy
        || (value instanceof String || value instanceof Long || value instanceof Integer)
            && value.equals(copy)) {
      return;
    }
    if (value == null || copy == null) {
      lose("would come back as " + (copy == null ? "null" : "a value instead of null"));
    } else if (value instanceof Record && value.getClass() == copy.getClass()) {
      compareObjects(value, copy);
    } else if (value instanceof Map && copy instanceof Map
        || value instanceof Collection && copy instanceof Collection) {
      compareContainers(value, copy);
    } else if (value instanceof Map.Entry<?, ?> entry && copy instanceof Map.Entry<?, ?> other) {
      compareAt("key", entry.getKey(), other.getKey());
      compareAt("value", entry.getValue(), other.getValue());
    } else if (value instanceof JsonNode tree && copy instanceof JsonNode other) {
      expect(tree.equals(Comparison::compareLeaves, other));
    } else if (value instanceof ByteBuffer || value instanceof Value) {
      expect(value.equals(copy));
    } else if (value.getClass() != copy.getClass()) {
      compareClasses(value, copy);
    } else if (value instanceof Object[] items) {
      compareContainers(Arrays.asList(items), Arrays.asList((Object[]) copy));
    } else if (value instanceof Optional<?> optional) {
      compare(optional.orElse(null), ((Optional<?>) copy).orElse(null));
    } else if (value instanceof AtomicReference<?> reference) {
      compare(reference.get(), ((AtomicReference<?>) copy).get());
    } else {
      compareObjects(value, copy);
    }
  }

  private void compareClasses(Object value, Object copy) {
    Class<?> type = value.getClass();
    if (!layouts.strict && type.isAnonymousClass() && type.getSuperclass() == copy.getClass()
        && type.getDeclaredMethods().length == 0
        && layouts.of(type).slots().equals(layouts.of(copy.getClass()).slots())) {
      convert(innermostSlot(), "comes back as its declared class; create that class itself");
      compareFields(layouts.of(copy.getClass()), value, copy);
    } else if (!layouts.strict && isPlainForm(value, copy)) {
      convert(innermostSlot(), "is declared as Object, so it comes back as a plain map, list, text "
          + "or number; declare its own class, or a sealed interface");
    } else {
      loss = place(true) + " is a " + type.getTypeName() + " and would come back as a "
          + copy.getClass().getTypeName() + "; declare its own class, or a sealed interface";
    }
  }

  private boolean isPlainForm(Object value, Object copy) {
    if (root.equals("event")) { // apply never sees the original
      return copy instanceof Map || copy instanceof List || copy instanceof String
          || copy instanceof Number || copy instanceof byte[];
    }
    // A converted key would no longer be found.
    return !path.contains("a key") && !path.contains("*")
        && (copy instanceof Map && !CodeScan.isJdk(value.getClass()) && !value.getClass().isHidden()
            || value instanceof Number && value.toString().equals(copy.toString()));
  }

  private void convert(Layouts.Slot slot, String how) {
    conversions.add((slot == null ? "the " + root
        : slot.field().getDeclaringClass().getSimpleName() + "." + slot.field().getName())
        + " " + how);
  }

  private Layouts.Slot innermostSlot() {
    for (int index = path.size() - 1; index >= 0; index--) {
      if (path.get(index) instanceof Layouts.Slot slot) {
        return slot;
      }
    }
    return null;
  }

  // A tree picks the class of an integer by its size.
  private static int compareLeaves(JsonNode leaf, JsonNode copy) {
    return leaf.equals(copy) || leaf.isNumber() && copy.isNumber()
        && leaf.asText().equals(copy.asText()) ? 0 : 1;
  }

  private void compareObjects(Object value, Object copy) {
    Layouts.Layout layout = layouts.of(value.getClass());
    if (layout.equality() != null) {
      expect(layout.equality().test(value, copy));
      String opens = loss == null ? null : Libraries.missingOpens(value.getClass());
      if (opens != null) {
        loss = place(true) + " cannot be compared with its stored form; " + opens;
      }
    } else if (value instanceof Record || seen.put(value, copy) != copy) { // ids allow cycles
      compareFields(layout, value, copy);
    }
  }

  private void compareFields(Layouts.Layout layout, Object value, Object copy) {
    Layouts.Slot holder = layouts.strict ? null : innermostSlot();
    JsonIgnoreProperties named =
        holder == null ? null : holder.field().getAnnotation(JsonIgnoreProperties.class);
    for (Layouts.Slot slot : layout.slots()) {
      if (!slot.ignored()
          && (named == null || !Arrays.asList(named.value()).contains(slot.field().getName()))) {
        compareAt(slot, slot.read(value), slot.read(copy));
      } else if (!Objects.deepEquals(slot.read(value), slot.read(copy))) {
        convert(slot, "is not stored, because an annotation ignores it; remove that annotation to "
            + "store it, or make the field transient");
      }
    }
  }

  private void compareContainers(Object value, Object copy) {
    Collection<?> items = Containers.items(value);
    Collection<?> copies = Containers.items(copy);
    if (items.size() != copies.size()) {
      lose("has " + items.size() + " items and would come back with " + copies.size());
      return;
    }
    compareBehaviour(value, copy);
    if (value instanceof Map<?, ?> map) {
      compareMaps(map, (Map<?, ?>) copy);
    } else if (value instanceof Set && !keepsOrder(items, copies)) {
      match(items, copies).forEach((item, other) -> compareAt("*", item, other));
    } else {
      Iterator<?> others = copies.iterator();
      int index = 0;
      for (Object item : items) {
        compareAt(index++, item, others.next());
      }
    }
    if (Containers.isCustom(value) && loss == null) {
      Layouts.Layout layout = layouts.of(value.getClass());
      if (value.getClass() == copy.getClass()) {
        compareFields(layout, value, copy);
      } else {
        expect(layout.slots().isEmpty());
      }
    }
  }

  private void compareBehaviour(Object value, Object copy) {
    String was = Containers.behaviour(value);
    // Jackson's own LinkedHashMap is never in access order, and finding out takes a clone.
    String becomes = was.equals("map") && copy.getClass() == LinkedHashMap.class
        ? was : Containers.behaviour(copy);
    if (was.equals(becomes) && (copy.getClass() == HashMap.class
        || copy.getClass() == HashSet.class) && Containers.isOrdered(Containers.items(value))) {
      was += " in insertion order";
    }
    if (!was.equals(becomes)) {
      reshaped.add(new Reshaped(place(false), was, becomes, Containers.comparator(value) != null));
    }
  }

  private static boolean keepsOrder(Collection<?> items, Collection<?> copies) {
    return Containers.isOrdered(items) && Containers.isOrdered(copies);
  }

  private void compareMaps(Map<?, ?> map, Map<?, ?> copy) {
    Iterator<?> keys = copy.keySet().iterator();
    if (keepsOrder(map.keySet(), copy.keySet())
        || map.keySet().stream().allMatch(key -> Objects.equals(key, keys.next()))) {
      Iterator<? extends Map.Entry<?, ?>> others = copy.entrySet().iterator();
      map.forEach((key, value) -> {
        Map.Entry<?, ?> other = others.next();
        compareAt("a key", key, other.getKey());
        compareAt(key, value, other.getValue());
      });
      return;
    }
    Map<Object, Object> values = new IdentityHashMap<>(map); // get would change an access order
    match(values.keySet(), copy.keySet()).forEach((key, other) -> {
      compareAt("a key", key, other);
      compareAt(key, values.get(key), copy.get(other));
    });
  }

  /** Pairs each item with its copy: by equals if that finds one, or else by its encoding. */
  private Map<Object, Object> match(Collection<?> items, Collection<?> copies) {
    Map<Object, Object> unmatched = new HashMap<>(2 * copies.size());
    copies.forEach(copy -> unmatched.put(copy, copy));
    Map<Object, Object> pairs = new IdentityHashMap<>(items.size());
    List<Object> rest = new ArrayList<>();
    for (Object item : items) {
      Object copy = unmatched.remove(item);
      if (copy != null) {
        pairs.put(item, copy);
      } else if (item != null) {
        rest.add(item);
      }
    }
    if (!rest.isEmpty()) {
      Iterator<?> others = layouts.sorted(unmatched.keySet()).iterator();
      for (Object item : layouts.sorted(rest)) {
        pairs.put(item, others.hasNext() ? others.next() : null);
      }
    }
    return pairs;
  }

  private void expect(boolean equal) {
    if (!equal) {
      lose("would come back with another value");
    }
  }

  // The values stay out of the text, because it reaches the caller.
  private void lose(String problem) {
    loss = place(true) + " " + problem + "; remove the annotation, constructor or setter that "
        + "changes it, give it a value that its type can store, or keep it outside the " + root;
  }

  private String place(boolean withKeys) {
    StringBuilder text = new StringBuilder(root);
    for (Object step : path) {
      text.append(step instanceof Layouts.Slot slot
          ? "." + slot.field().getName() : "[" + (withKeys ? step : "*") + "]");
    }
    return text.length() <= PATH_CHARACTERS
        ? text.toString() : "..." + text.substring(text.length() - PATH_CHARACTERS);
  }
}
