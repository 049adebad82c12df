package io.shardbus;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.AnnotationIntrospector;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.JavaType;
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
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.function.BiPredicate;
import java.util.regex.Pattern;

/** Tells a {@link Comparison} what the content of each class is. Thread-safe. */
final class Layouts {
  /** A field is ignored if an annotation tells Jackson to leave it out. */
  record Slot(java.lang.reflect.Field field, boolean ignored) {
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

  final boolean strict;
  private final ObjectMapper mapper;
  private final Map<Class<?>, Layout> known = new ConcurrentHashMap<>();

  Layouts(ObjectMapper mapper, boolean strict) {
    this.mapper = mapper;
    this.strict = strict;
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
            || Modifier.isTransient(modifiers) && !strict && !ofJdk) {
          continue;
        }
        if (!ofJdk && field.trySetAccessible()) {
          slots.add(new Slot(field, !strict && isIgnored(type, field)));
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

  private boolean isIgnored(Class<?> type, java.lang.reflect.Field field) {
    DeserializationConfig config = mapper.getDeserializationConfig();
    AnnotationIntrospector annotations = config.getAnnotationIntrospector();
    JsonProperty property = field.getAnnotation(JsonProperty.class);
    JsonIgnore marker = field.getAnnotation(JsonIgnore.class);
    if (marker != null && marker.value() || Boolean.TRUE.equals(annotations.isIgnorableType(
        config.introspectClassAnnotations(field.getType()).getClassInfo()))) {
      return true;
    }
    try {
      BeanDescription bean = config.introspect(mapper.constructType(type));
      bean.findProperties(); // collects the ignored names
      String name =
          property == null || property.value().isEmpty() ? field.getName() : property.value();
      JsonIgnoreProperties.Value named =
          config.getDefaultPropertyIgnorals(type, bean.getClassInfo());
      Set<String> only =
          config.getDefaultPropertyInclusions(type, bean.getClassInfo()).getIncluded();
      return bean.getIgnoredPropertyNames().contains(name)
          || named != null && named.getIgnored().contains(name)
          || only != null && !only.contains(name);
    } catch (IllegalArgumentException | IllegalStateException noBean) {
      return false;
    }
  }

  /** Whether all that a type can hold is data, so that packing it reaches no service. */
  boolean isData(JavaType type, Set<JavaType> seen) {
    Class<?> raw = type.getRawClass();
    if (type.getContentType() != null) {
      return isData(type.getContentType(), seen);
    }
    if (CodeScan.isJdk(raw) || raw.isEnum()) {
      return ScalarReader.checks(raw) || raw.getPackageName().equals("java.time");
    }
    if (!seen.add(type)) {
      return true;
    }
    if (raw.isSealed()) {
      return Arrays.stream(raw.getPermittedSubclasses())
          .allMatch(member -> isData(mapper.constructType(member), seen));
    }
    return type.isConcrete() && of(raw).slots().stream().allMatch(slot -> slot.ignored()
        || isData(mapper.getTypeFactory()
            .resolveMemberType(slot.field().getGenericType(), type.getBindings()), seen));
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
