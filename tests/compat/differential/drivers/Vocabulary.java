import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Date;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;

/** The names that generated Java types and values may use, and the description of a value. */
class Vocabulary {
  enum Stage { OPEN, PAID }

  sealed interface Payment {}

  record Card(String last4) implements Payment {}

  record Cash(int amount) implements Payment {}

  record Box<T>(T inner) {}

  record Renamed<T>(@JsonProperty("other") T inner) {}

  record NonEmpty<T>(@JsonInclude(JsonInclude.Include.NON_EMPTY) T inner) {}

  static class Animal {
    public int legs = 4;
  }

  static class Dog extends Animal {}

  static class Created<T> {
    public final T inner;

    @JsonCreator
    Created(@JsonProperty("inner") T inner) {
      this.inner = inner;
    }
  }

  static class Bean<T> {
    public int count = 1;
    private T inner;

    Bean<T> with(T value) {
      inner = value;
      return this;
    }

    public T getInner() {
      return inner;
    }

    public boolean isFilled() {
      return inner != null;
    }
  }

  static class Ignored<T> {
    public int count = 1;
    @JsonIgnore public T hidden;

    Ignored<T> with(T value) {
      hidden = value;
      return this;
    }
  }

  @JsonIgnoreProperties("hidden")
  static class IgnoredByName<T> {
    public int count = 1;
    public T hidden;

    IgnoredByName<T> with(T value) {
      hidden = value;
      return this;
    }
  }

  static class IgnoredGetter<T> {
    public int count = 1;
    private T hidden;

    IgnoredGetter<T> with(T value) {
      hidden = value;
      return this;
    }

    @JsonIgnore
    public T getHidden() {
      return hidden;
    }
  }

  static class Transient<T> {
    public int count = 1;
    transient T hidden;

    Transient<T> with(T value) {
      hidden = value;
      return this;
    }
  }

  static List<Object> show(Object value) throws IllegalAccessException {
    if (value == null) {
      return List.of("null", "");
    }
    Class<?> type = value.getClass();
    List<Object> parts = new ArrayList<>();
    if (value instanceof Optional<?> optional) {
      return List.of("Optional", List.of(show(optional.orElse(null))));
    } else if (value instanceof LinkedHashMap<?, ?> map && map.containsKey("$type")) {
      var fields = new LinkedHashMap<>(map);
      return List.of("variant " + fields.remove("$type"), show(fields).get(1));
    } else if (value instanceof Map<?, ?> map) {
      for (var entry : map.entrySet()) {
        parts.add(List.of("entry", List.of(show(entry.getKey()), show(entry.getValue()))));
      }
      return List.of(map instanceof SortedMap ? "sortedMap" : "map", parts);
    } else if (value instanceof Collection<?> items) {
      for (Object item : items) {
        parts.add(show(item));
      }
      if (items instanceof Set && !(items instanceof SortedSet)) {
        parts.sort((a, b) -> a.toString().compareTo(b.toString()));
        return List.of("set", parts);
      }
      return List.of(items instanceof SortedSet ? "sortedSet" : "list", parts);
    } else if (type.isArray()) {
      for (int i = 0; i < Array.getLength(value); i++) {
        parts.add(show(Array.get(value, i)));
      }
      return List.of("array " + type.getSimpleName(), parts);
    } else if (type.isEnum() || !type.getPackageName().isEmpty()) {
      Object content = value instanceof Date date ? date.getTime() : value;
      return List.of(type.getSimpleName(), content.toString());
    }
    for (Field field : type.getDeclaredFields()) {
      field.setAccessible(true);
      Object inner = field.get(value);
      parts.add(List.of("entry", List.of(show(field.getName()), field.getName().equals("hidden")
          ? List.of("hidden", inner == null ? "null" : "set") : show(inner))));
    }
    return List.of("object " + type.getSimpleName(), parts);
  }
}
