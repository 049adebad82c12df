package io.shardbus;

import static java.util.Map.entry;

import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.deser.std.EnumDeserializer;
import java.lang.invoke.MethodType;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.net.URI;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.msgpack.value.Value;
import org.msgpack.value.ValueType;

/** Describes scalars and enums. It encodes samples, since a mapper's settings may change a form. */
final class ScalarShapes {
  private record Scalar(String shape, ValueType form, Object sample) {}

  private static final Map<Class<?>, Scalar> SCALARS = Stream.of(
      samples("bool", ValueType.BOOLEAN, true),
      samples("int", ValueType.INTEGER, (byte) 1, (short) 1, 1, 1L, BigInteger.ONE,
          OptionalInt.of(1), OptionalLong.of(1)),
      samples("float", ValueType.FLOAT, 0.5f, 0.5, OptionalDouble.of(0.5)),
      samples("str", ValueType.STRING, "a", 'a', URI.create("a"), LocalTime.NOON,
          LocalDate.EPOCH.atStartOfDay()),
      samples("bytes", ValueType.BINARY, (Object) new byte[1]),
      samples("time", ValueType.EXTENSION, Instant.EPOCH),
      samples("time", ValueType.STRING, Instant.EPOCH.atOffset(ZoneOffset.UTC),
          Instant.EPOCH.atZone(ZoneOffset.UTC)),
      samples("date", ValueType.STRING, LocalDate.EPOCH),
      samples("duration", ValueType.INTEGER, Duration.ofSeconds(1)),
      samples("decimal", ValueType.STRING, BigDecimal.ONE),
      samples("uuid", ValueType.STRING, new UUID(1, 1)))
      .flatMap(each -> each).collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue));

  private final Converters converters;

  ScalarShapes(Converters converters) {
    this.converters = converters;
  }

  private static Stream<Map.Entry<Class<?>, Scalar>> samples(
      String shape, ValueType form, Object... samples) {
    return Stream.of(samples).map(each -> entry(each.getClass(), new Scalar(shape, form, each)));
  }

  static boolean describes(JavaType type) {
    return type.isEnumType() || SCALARS.containsKey(boxed(type));
  }

  /** Returns "any" for any other class. As a map's key, a value may have another form. */
  Object of(JavaType type, boolean asKey) throws JsonMappingException {
    if (type.isEnumType()) {
      return ofEnum(type, asKey);
    }
    Scalar scalar = SCALARS.get(boxed(type));
    return scalar != null && converters.areStandard(type)
        && written(scalar.sample(), asKey).getValueType() == scalar.form()
        ? scalar.shape() : Shapes.ANY;
  }

  private Object ofEnum(JavaType type, boolean asKey) throws JsonMappingException {
    JsonDeserializer<?> reader = converters.reader(type);
    if (reader != null && reader.getClass() != EnumDeserializer.class) {
      return Shapes.ANY;
    }
    List<Object> shape = new ArrayList<>(List.of("enum"));
    for (Object constant : type.getRawClass().getEnumConstants()) {
      Value value = written(constant, asKey);
      if (value.isStringValue()) {
        shape.add(new Field(value).text());
      } else if (value.isIntegerValue() && value.asIntegerValue().isInLongRange()) {
        shape.add(value.asIntegerValue().toLong());
      } else {
        return Shapes.ANY;
      }
    }
    return shape;
  }

  private Value written(Object sample, boolean asKey) {
    Value value = Field.parse(converters.codec.encode(asKey ? Map.of(sample, 0) : sample)).value();
    return asKey ? value.asMapValue().getKeyValueArray()[0] : value;
  }

  private static Class<?> boxed(JavaType type) {
    return MethodType.methodType(type.getRawClass()).wrap().returnType();
  }
}
