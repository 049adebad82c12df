package io.shardbus;

import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ser.BeanPropertyWriter;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Constructor;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.msgpack.value.Value;
import org.msgpack.value.ValueFactory;

/**
 * Converts integers, booleans, short ASCII texts and plain records of them, with the result that
 * an unchanged mapper gives. Setting Jackson up for so small a value is most of a call's cost.
 * Whatever needs a conversion or gives an error is left to Jackson. Thread-safe.
 */
final class FlatValues {
  private record Shape(
      Constructor<?> constructor, BeanPropertyWriter[] parts, Class<?>[] types, Value[] keys) {}

  private static final int BYTES_MAX = 256; // so that a vain attempt stays cheap
  private static final Set<Class<?>> SCALARS = Set.of(long.class, Long.class, int.class,
      Integer.class, boolean.class, Boolean.class, String.class);

  private final ObjectMapper mapper;
  private final Map<Class<?>, Optional<Shape>> shapes = new ConcurrentHashMap<>();

  FlatValues(ObjectMapper mapper) {
    this.mapper = mapper;
  }

  /** Returns null if Jackson is needed. */
  byte[] encode(Object value) {
    if (!(value instanceof Record)) {
      return isScalar(value) ? new Packer().add(value).toBytes() : null;
    }
    Shape shape = shapeOf(value.getClass());
    if (shape == null) {
      return null;
    }
    Packer out = new Packer();
    out.mapHeader(shape.parts().length);
    try {
      for (BeanPropertyWriter part : shape.parts()) {
        Object item = part.get(value);
        if (!isScalar(item)) {
          return null;
        }
        out.add(part.getName()).add(item);
      }
    } catch (Exception explainedByJackson) {
      return null;
    }
    return out.toBytes();
  }

  /** Returns null if Jackson is needed. */
  Object decode(byte[] bytes, Class<?> type) {
    boolean scalar = SCALARS.contains(type);
    Shape shape = scalar ? null : shapeOf(type);
    if (bytes.length > BYTES_MAX || !scalar && shape == null) {
      return null;
    }
    try {
      Unpacker in = new Unpacker(bytes);
      Value value = in.next();
      return in.position() < bytes.length ? null
          : scalar ? toScalar(value, type) : toRecord(value, shape);
    } catch (ShardbusException | ReflectiveOperationException explainedByJackson) {
      return null;
    }
  }

  private static Object toRecord(Value value, Shape shape) throws ReflectiveOperationException {
    Object[] items = new Object[shape.keys().length];
    if (!value.isMapValue() || value.asMapValue().size() != items.length) {
      return null;
    }
    Value[] pairs = value.asMapValue().getKeyValueArray();
    for (int index = 0; index < items.length; index++) {
      items[index] = toScalar(pairs[2 * index + 1], shape.types()[index]);
      if (items[index] == null || !shape.keys()[index].equals(pairs[2 * index])) {
        return null;
      }
    }
    return shape.constructor().newInstance(items);
  }

  private static Object toScalar(Value value, Class<?> type) {
    if (type == String.class) {
      String text = value.isStringValue() ? new Field(value).text() : null;
      return isScalar(text) ? text : null;
    }
    if (type == boolean.class || type == Boolean.class) {
      return value.isBooleanValue() ? value.asBooleanValue().getBoolean() : null;
    }
    if (!value.isIntegerValue()) {
      return null;
    }
    if (type == int.class || type == Integer.class) {
      return value.asIntegerValue().isInIntRange() ? value.asIntegerValue().toInt() : null;
    }
    return value.asIntegerValue().isInLongRange() ? value.asIntegerValue().toLong() : null;
  }

  private static boolean isScalar(Object value) {
    if (!(value instanceof String text)) {
      return value == null || value instanceof Long || value instanceof Integer
          || value instanceof Boolean;
    }
    boolean plain = text.length() <= BYTES_MAX;
    for (int index = 0; plain && index < text.length(); index++) {
      plain = text.charAt(index) < 128;
    }
    return plain;
  }

  private Shape shapeOf(Class<?> type) {
    Optional<Shape> known = shapes.get(type);
    return (known != null ? known : shapes.computeIfAbsent(type, this::inspect)).orElse(null);
  }

  private Optional<Shape> inspect(Class<?> type) {
    if (!type.isRecord() || type.getInterfaces().length > 0
        || type.getDeclaredConstructors().length > 1) {
      return Optional.empty();
    }
    Constructor<?> constructor = type.getDeclaredConstructors()[0];
    Class<?>[] types = constructor.getParameterTypes();
    boolean annotated = Stream.<AnnotatedElement[]>of(new AnnotatedElement[] {type, constructor},
            constructor.getParameters(), type.getDeclaredFields(), type.getDeclaredMethods())
        .flatMap(Stream::of).anyMatch(each -> each.getAnnotations().length > 0);
    if (annotated || types.length == 0 || !SCALARS.containsAll(List.of(types))
        || !constructor.trySetAccessible()) {
      return Optional.empty();
    }
    List<BeanPropertyWriter> parts = new ArrayList<>();
    try {
      mapper.getSerializerProviderInstance().findValueSerializer(type).properties()
          .forEachRemaining(part -> parts.add((BeanPropertyWriter) part));
    } catch (JsonMappingException explainedByJackson) {
      return Optional.empty();
    }
    List<String> names = parts.stream().map(BeanPropertyWriter::getName).toList();
    // A getter adds a key.
    return !names.equals(Stream.of(type.getRecordComponents()).map(each -> each.getName()).toList())
        ? Optional.empty()
        : Optional.of(new Shape(constructor, parts.toArray(BeanPropertyWriter[]::new), types,
            names.stream().map(ValueFactory::newString).toArray(Value[]::new)));
  }
}
