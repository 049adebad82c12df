package io.shardbus;

import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import java.io.IOException;
import java.lang.reflect.Modifier;
import java.net.URL;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.function.BiPredicate;
import java.util.regex.Pattern;

/** Tells a {@link Comparison} what the content of each class is. Thread-safe. */
final class Layouts {
  record Slot(java.lang.reflect.Field field) {
    Object read(Object owner) {
      try {
        return field.get(owner);
      } catch (IllegalAccessException e) {
        throw new IllegalStateException(e);
      }
    }
  }

  /** The equality is null if the slots are the whole content. */
  record Layout(List<Slot> slots, BiPredicate<Object, Object> equality) {}

  private final ObjectMapper mapper;
  private final boolean withTransient;
  private final Map<Class<?>, Layout> known = new ConcurrentHashMap<>();

  Layouts(ObjectMapper mapper, boolean withTransient) {
    this.mapper = mapper;
    this.withTransient = withTransient;
  }

  Layout of(Class<?> type) {
    Layout layout = known.get(type);
    return layout != null ? layout : known.computeIfAbsent(type, this::inspect);
  }

  List<Object> sorted(Collection<?> items) {
    SerializerProvider provider = mapper.getSerializerProviderInstance();
    try {
      return SetOrder.of(mapper, provider)
          .sorted(items, provider.findValueSerializer(ArrayList.class, null));
    } catch (IOException unwritable) {
      return new ArrayList<>(items); // a wrong pairing can only refuse the value
    }
  }

  private Layout inspect(Class<?> type) {
    if (type.isArray() || Enum.class.isAssignableFrom(type)) {
      return new Layout(List.of(), Objects::deepEquals);
    }
    List<Slot> slots = new ArrayList<>();
    boolean opaque = false;
    for (Class<?> owner = type; owner != null; owner = owner.getSuperclass()) {
      boolean ofJdk = owner.getName().startsWith("java.");
      opaque |= ofJdk && owner == type && type != Object.class;
      for (java.lang.reflect.Field field : owner.getDeclaredFields()) {
        int modifiers = field.getModifiers();
        if (Modifier.isStatic(modifiers) || field.isSynthetic()
            || Modifier.isTransient(modifiers) && !withTransient && !ofJdk) {
          continue;
        }
        if (!ofJdk && field.trySetAccessible()) {
          slots.add(new Slot(field));
        } else {
          opaque = true;
        }
      }
    }
    // URL.equals resolves host names.
    boolean hasEquals = type != URL.class && Arrays.stream(type.getMethods()).anyMatch(
        method -> method.getName().equals("equals") && method.getDeclaringClass() != Object.class);
    if (hasEquals && (opaque || hasOwnSerializer(type))) {
      return new Layout(slots, Object::equals);
    }
    return new Layout(slots, opaque ? (one, other) -> text(one).equals(text(other)) : null);
  }

  private static String text(Object value) {
    if (value instanceof Lock || value instanceof ReadWriteLock) {
      return ""; // it has no content, and its toString has its address
    }
    return value instanceof Pattern pattern ? pattern.flags() + " " + pattern : value.toString();
  }

  /** The classes of a library with a Jackson module may have caches that nobody can mark. */
  private boolean hasOwnSerializer(Class<?> type) {
    try {
      return !type.isRecord() && !type.isAnnotationPresent(JsonSerialize.class) && !ValueModel
          .isJacksons(mapper.getSerializerProviderInstance().findValueSerializer(type));
    } catch (JsonMappingException unwritable) {
      return false;
    }
  }
}
