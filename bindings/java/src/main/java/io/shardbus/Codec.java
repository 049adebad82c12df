package io.shardbus;

import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.OptBoolean;
import com.fasterxml.jackson.annotation.PropertyAccessor;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.util.JsonParserDelegate;
import com.fasterxml.jackson.databind.AnnotationIntrospector;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.cfg.CoercionAction;
import com.fasterxml.jackson.databind.cfg.CoercionInputShape;
import com.fasterxml.jackson.databind.deser.DeserializationProblemHandler;
import com.fasterxml.jackson.databind.introspect.Annotated;
import com.fasterxml.jackson.databind.introspect.ClassIntrospector.MixInResolver;
import com.fasterxml.jackson.databind.introspect.JacksonAnnotationIntrospector;
import com.fasterxml.jackson.databind.introspect.NopAnnotationIntrospector;
import com.fasterxml.jackson.databind.jsontype.NamedType;
import com.fasterxml.jackson.databind.type.LogicalType;
import java.io.IOException;
import java.lang.reflect.Type;
import java.math.BigDecimal;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import org.msgpack.core.MessageBufferPacker;
import org.msgpack.core.MessagePack;
import org.msgpack.core.MessageUnpacker;
import org.msgpack.jackson.dataformat.MessagePackFactory;
import org.msgpack.value.Value;

/** Converts payloads, states and events to and from MessagePack. Thread-safe. */
final class Codec {
  private final ObjectMapper mapper;

  Codec(Consumer<ObjectMapper> customizer) {
    mapper = new ObjectMapper(new MessagePackFactory().setReuseResourceInParser(false))
        .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
        .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
        .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
        .setMixInResolver(new SealedTypes());
    mapper.coercionConfigFor(LogicalType.Integer)
        .setCoercion(CoercionInputShape.String, CoercionAction.Fail);
    // MessagePack has no decimal type, and a float would round amounts of money.
    mapper.configOverride(BigDecimal.class)
        .setFormat(JsonFormat.Value.forShape(JsonFormat.Shape.STRING));
    mapper.setAnnotationIntrospector(
        AnnotationIntrospector.pair(new JacksonAnnotationIntrospector(), new SealedTypes()));
    customizer.accept(mapper);
  }

  /** For states and events: all fields count, also private ones, and getters do not. */
  static Codec ofFields(Consumer<ObjectMapper> customizer) {
    return new Codec(mapper -> customizer.accept(mapper
        .setVisibility(PropertyAccessor.FIELD, Visibility.ANY)
        .setVisibility(PropertyAccessor.GETTER, Visibility.NONE)
        .setVisibility(PropertyAccessor.IS_GETTER, Visibility.NONE)));
  }

  /** As {@link #ofFields}, but refuses unknown keys, which the next save would drop for good. */
  static Codec ofStoredFields(Consumer<ObjectMapper> customizer) {
    return ofFields(mapper -> customizer.accept(mapper.addHandler(new UnknownKeys())));
  }

  byte[] encode(Object value) {
    try {
      if (value instanceof Value raw) {
        try (MessageBufferPacker out = MessagePack.newDefaultBufferPacker()) {
          out.packValue(raw);
          return out.toByteArray();
        }
      }
      return mapper.writeValueAsBytes(value);
    } catch (IOException | RuntimeException e) {
      throw new ShardbusException(ErrorCode.INVALID_ARGUMENT,
          "cannot encode a " + value.getClass().getName() + ": " + e.getMessage(), e);
    }
  }

  /** Encodes a payload, which unlike a state must fit one envelope. */
  byte[] encode(Object value, int limit) {
    byte[] bytes = encode(value);
    if (bytes.length > limit) {
      throw new ShardbusException(ErrorCode.TOO_LARGE,
          "the payload has " + bytes.length + " bytes, limit " + limit + "; send it in pieces");
    }
    return bytes;
  }

  /** An empty payload is nil, and {@code Void} ignores the payload. */
  @SuppressWarnings("unchecked")
  <T> T decode(byte[] bytes, Type type) {
    if (type == Void.class) {
      return null;
    }
    byte[] packed = bytes.length == 0 ? new byte[] {MessagePack.Code.NIL} : bytes;
    try {
      // Also keeps Jackson from allocating what a damaged header announces.
      MessageUnpacker in = MessagePack.newDefaultUnpacker(packed);
      in.skipValue();
      if (in.hasNext()) {
        throw new IOException("there is more than one value");
      }
      if (type == Value.class) {
        return (T) MessagePack.newDefaultUnpacker(packed).unpackValue();
      }
      try (JsonParser parser = new ExactNumbers(mapper.createParser(packed))) {
        return mapper.readValue(parser, mapper.constructType(type));
      }
    } catch (IOException | RuntimeException | StackOverflowError e) {
      throw new ShardbusException(ErrorCode.DECODE_FAILED,
          "cannot decode a " + type.getTypeName() + ": " + e.getMessage(), e);
    }
  }

  private static final class UnknownKeys extends DeserializationProblemHandler {
    @Override
    public boolean handleUnknownProperty(DeserializationContext context, JsonParser parser,
        JsonDeserializer<?> deserializer, Object target, String key) throws IOException {
      if (!key.startsWith("$")) {
        context.reportInputMismatch(deserializer, "there is no field for the stored key \"%s\"; "
            + "add one, or raise the version and drop the key in an upgrade", key);
      }
      return false;
    }
  }

  /** The MessagePack parser would silently truncate an integer that does not fit. */
  private static final class ExactNumbers extends JsonParserDelegate {
    ExactNumbers(JsonParser parser) {
      super(parser);
    }

    @Override
    public int getIntValue() throws IOException {
      return Math.toIntExact(getLongValue());
    }

    @Override
    public long getLongValue() throws IOException {
      return getNumberType() == NumberType.BIG_INTEGER
          ? getBigIntegerValue().longValueExact() : super.getLongValue();
    }

    @Override
    public float getFloatValue() throws IOException {
      double wide = getDoubleValue();
      if (Double.isFinite(wide) && Float.isInfinite((float) wide)) {
        throw new ArithmeticException(wide + " does not fit a float");
      }
      return (float) wide;
    }

    @Override
    public short getShortValue() throws IOException {
      return getBigIntegerValue().shortValueExact();
    }

    @Override
    public byte getByteValue() throws IOException {
      return getBigIntegerValue().byteValueExact();
    }
  }

  @JsonTypeInfo(use = JsonTypeInfo.Id.SIMPLE_NAME, property = "$type",
      requireTypeIdForSubtypes = OptBoolean.FALSE)
  private interface Tagged {}

  /** Stores the class of a sealed interface's member under "$type", as Python does for events. */
  private static final class SealedTypes extends NopAnnotationIntrospector
      implements MixInResolver {
    private static final long serialVersionUID = 1;

    @Override
    public Class<?> findMixInClassFor(Class<?> type) {
      return isTagged(type) && !type.isAnnotationPresent(JsonTypeInfo.class) ? Tagged.class : null;
    }

    @Override
    public List<NamedType> findSubtypes(Annotated annotated) {
      Class<?> type = annotated.getRawType();
      return isTagged(type)
          ? Arrays.stream(type.getPermittedSubclasses()).map(NamedType::new).toList() : null;
    }

    @Override
    public MixInResolver copy() {
      return this;
    }

    // String and the boxed numbers implement a sealed interface of the JDK.
    private static boolean isTagged(Class<?> type) {
      return type.isInterface() && type.isSealed() && type.getClassLoader() != null;
    }
  }
}
