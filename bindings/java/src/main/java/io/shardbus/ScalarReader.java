package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import com.fasterxml.jackson.databind.util.ClassUtil;
import com.fasterxml.jackson.databind.util.TokenBuffer;
import java.io.IOException;
import java.lang.invoke.MethodType;
import java.lang.reflect.Array;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.net.URI;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Date;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/** Keeps Jackson from rounding a stored number, or converting a checked value to another kind. */
final class ScalarReader extends DelegatingDeserializer {
  private static final long serialVersionUID = 1;

  private enum Kind { INTEGER, BYTE, FLOAT, DOUBLE, NUMBER, BOOLEAN, TEXT, BYTES, ID, ENUM, DATE }

  private static final Map<Kind, List<Class<?>>> CLASSES = Map.of(
      Kind.INTEGER, List.of(Short.class, Integer.class, Long.class, BigInteger.class,
          AtomicInteger.class, AtomicLong.class, OptionalInt.class, OptionalLong.class),
      Kind.BYTE, List.of(Byte.class),
      Kind.FLOAT, List.of(Float.class),
      Kind.DOUBLE, List.of(Double.class, OptionalDouble.class),
      Kind.NUMBER, List.of(Number.class),
      Kind.BOOLEAN, List.of(Boolean.class, AtomicBoolean.class),
      Kind.TEXT, List.of(String.class, CharSequence.class, StringBuilder.class, Character.class,
          char[].class, BigDecimal.class, URI.class, Locale.class),
      Kind.BYTES, List.of(byte[].class, ByteBuffer.class),
      Kind.ID, List.of(UUID.class),
      Kind.DATE, List.of(Date.class));

  private final ObjectMapper mapper;
  private final Class<?> type;
  private final Kind kind; // null for an array of primitives
  private final transient BeanProperty property;

  ScalarReader(
      JsonDeserializer<?> standard, ObjectMapper mapper, Class<?> type, BeanProperty property) {
    super(standard);
    this.mapper = mapper;
    this.type = type;
    this.property = property;
    kind = kindOf(type);
  }

  static boolean checks(Class<?> type) {
    return kindOf(type) != null || type.isArray() && type.getComponentType().isPrimitive();
  }

  private static Kind kindOf(Class<?> type) {
    Class<?> boxed = MethodType.methodType(type).wrap().returnType();
    return type.isEnum() ? Kind.ENUM : CLASSES.keySet().stream()
        .filter(kind -> CLASSES.get(kind).contains(boxed)).findAny().orElse(null);
  }

  @Override
  protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> standard) {
    return new ScalarReader(standard, mapper, type, property);
  }

  @Override
  public JsonDeserializer<?> createContextual(DeserializationContext context, BeanProperty owner)
      throws JsonMappingException {
    JsonDeserializer<?> standard =
        context.handleSecondaryContextualization(_delegatee, owner, context.constructType(type));
    return owner == null && standard == _delegatee
        ? this : new ScalarReader(standard, mapper, type, owner);
  }

  /** An added primitive is zero. Where unknown keys are dropped, it may be a renamed one. */
  @Override
  public Object getAbsentValue(DeserializationContext context) throws JsonMappingException {
    Source source = Source.of(context.getConfig());
    if (source == Source.VALIDATED_MESSAGE && type.isPrimitive()) {
      context.reportInputMismatch(this, "the parameter is missing; send a %s", type.getName());
    }
    boolean added = type.isPrimitive() && (source == Source.STORE || source == Source.UPGRADE);
    JsonIgnoreProperties ignored = added && property != null && property.getMember() != null
        ? property.getMember().getDeclaringClass().getAnnotation(JsonIgnoreProperties.class) : null;
    boolean dropsKeys = ignored != null && ignored.ignoreUnknown()
        && !context.isEnabled(DeserializationFeature.FAIL_ON_IGNORED_PROPERTIES);
    return added && !dropsKeys ? ClassUtil.defaultValue(type) : _delegatee.getAbsentValue(context);
  }

  @Override
  public Object deserialize(JsonParser parser, DeserializationContext context) throws IOException {
    boolean exact = Source.isExact(context);
    boolean validated = Source.of(context.getConfig()) == Source.VALIDATED_MESSAGE;
    if (kind == null
        || type == byte[].class && parser.isExpectedStartArrayToken() && !exact && !validated) {
      return readArray(parser, context);
    }
    JsonToken token = parser.currentToken();
    if (hasOwnForm(token, parser)) {
      // Jackson would cut an AtomicLong to 32 bits.
      return type == AtomicLong.class
          ? new AtomicLong(parser.getLongValue()) : _delegatee.deserialize(parser, context);
    }
    Instant time = kind == Kind.DATE ? Times.timestamp(parser) : null;
    if (time != null && (!exact || time.getNano() % 1_000_000 == 0)) {
      return Date.from(time);
    }
    String text = parser.getText();
    Object value;
    if (kind == Kind.BYTES && token == JsonToken.VALUE_STRING) { // Jackson would expect Base64
      value = type.isArray() ? text.getBytes(UTF_8) : ByteBuffer.wrap(text.getBytes(UTF_8));
    } else {
      value = _delegatee.deserialize(parser, context);
    }
    boolean rounded = token.isNumeric() && (kind == Kind.FLOAT || kind == Kind.DOUBLE);
    if (exact || validated && !rounded
        ? !isWrittenAs(value, token, text) : token.isNumeric() && overflows(parser, value)) {
      context.reportInputMismatch(this, "%s does not fit the type %s",
          token.isNumeric() || token.isBoolean() ? text : "the value", type.getSimpleName());
    }
    return value;
  }

  private Object readArray(JsonParser parser, DeserializationContext context) throws IOException {
    if (!parser.isExpectedStartArrayToken()) {
      return _delegatee.deserialize(parser, context);
    }
    JsonDeserializer<Object> ofItem =
        context.findRootValueDeserializer(context.constructType(type.getComponentType()));
    List<Object> items = new ArrayList<>();
    while (parser.nextToken() != JsonToken.END_ARRAY) {
      items.add(ofItem.deserialize(parser, context));
    }
    Object array = Array.newInstance(type.getComponentType(), items.size());
    for (int i = 0; i < items.size(); i++) {
      Array.set(array, i, items.get(i));
    }
    return array;
  }

  private boolean hasOwnForm(JsonToken token, JsonParser parser) throws IOException {
    boolean integer = token == JsonToken.VALUE_NUMBER_INT;
    String text = token == JsonToken.VALUE_STRING ? parser.getText() : null;
    boolean binary =
        token == JsonToken.VALUE_EMBEDDED_OBJECT && parser.getEmbeddedObject() instanceof byte[];
    return switch (kind) {
      case INTEGER, DATE -> integer;
      case BYTE -> integer && parser.getIntValue() == (byte) parser.getIntValue();
      case FLOAT -> token.isNumeric() && holds(parser.getFloatValue(), parser);
      case DOUBLE -> token.isNumeric() && holds(parser.getDoubleValue(), parser);
      case NUMBER -> token.isNumeric();
      case BOOLEAN -> token.isBoolean();
      // For other classes, Jackson reads these texts as null.
      case TEXT -> text != null
          && (type == String.class || !text.isBlank() && !text.equals("null"));
      case BYTES -> binary;
      case ID -> binary || text != null && text.length() == 36;
      // Jackson takes digits for an ordinal.
      case ENUM -> text != null && !text.isBlank() && !Character.isDigit(text.strip().charAt(0));
    };
  }

  private static boolean holds(double rounded, JsonParser parser) throws IOException {
    return parser.hasToken(JsonToken.VALUE_NUMBER_INT)
        ? new BigDecimal(rounded).compareTo(parser.getDecimalValue()) == 0
        : Double.compare(rounded, parser.getDoubleValue()) == 0;
  }

  /** A message may be rounded or converted, but not into another number altogether. */
  private boolean overflows(JsonParser parser, Object value) throws IOException {
    return switch (kind) {
      case BYTE -> parser.getIntValue() != (Byte) value;
      case FLOAT -> ((Float) value).isInfinite();
      case BOOLEAN -> parser.getDoubleValue() != 0 && parser.getDoubleValue() != 1;
      default -> false;
    };
  }

  /** Annotations and modules can choose another form, such as a number for an enum. */
  private boolean isWrittenAs(Object value, JsonToken token, String text) throws IOException {
    if (property != null && property.getAnnotation(JsonSerialize.class) != null) {
      return true;
    }
    if (value == null) {
      return false;
    }
    SerializerProvider provider = mapper.getSerializerProviderInstance();
    TokenBuffer written = new TokenBuffer(mapper, false);
    provider.findPrimaryPropertySerializer(type, property).serialize(value, written, provider);
    JsonParser parser = written.asParserOnFirstToken();
    if (token.isNumeric() && parser.currentToken().isNumeric()) {
      return kind != Kind.FLOAT && kind != Kind.DOUBLE
          && parser.getDecimalValue().compareTo(new BigDecimal(text)) == 0;
    }
    return parser.hasToken(token) && text.equals(parser.getText());
  }
}
