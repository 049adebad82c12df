package io.shardbus;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.lang.reflect.Type;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.msgpack.core.MessageBufferPacker;
import org.msgpack.core.MessagePack;
import org.msgpack.core.MessageUnpacker;
import org.msgpack.value.Value;

/** Converts payloads, states and events to and from MessagePack. Thread-safe. */
final class Codec {
  static final Consumer<ObjectMapper> UNCHANGED = mapper -> {};
  private static final int PATH_STEPS = 12;

  final ObjectMapper mapper;
  private final Purpose purpose;
  private final FlatValues flat; // null if the application has configured the mapper

  Codec(Consumer<ObjectMapper> customizer) {
    this(Purpose.MESSAGE, customizer);
  }

  Codec(Purpose purpose, Consumer<ObjectMapper> customizer) {
    this(purpose, purpose.isStored(), customizer);
  }

  Codec(Purpose purpose, boolean portableKeys, Consumer<ObjectMapper> customizer) {
    this.purpose = purpose;
    mapper = ValueModel.mapper(purpose, portableKeys);
    customizer.accept(mapper);
    flat = customizer == UNCHANGED ? new FlatValues(mapper) : null;
  }

  byte[] encode(Object value) {
    try {
      byte[] direct = flat == null ? null : flat.encode(value);
      if (direct != null) {
        return direct;
      }
      if (value instanceof Value raw) {
        try (MessageBufferPacker out = MessagePack.newDefaultBufferPacker()) {
          out.packValue(raw);
          return out.toByteArray();
        }
      }
      return Generator.encode(mapper, value, purpose.isStored());
    } catch (IOException | RuntimeException | StackOverflowError e) {
      throw new ShardbusException(ErrorCode.INVALID_ARGUMENT,
          "cannot encode a " + value.getClass().getName() + explain(e), e);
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
  <T> T decode(byte[] bytes, Type type) {
    return decode(bytes, type, purpose.isStored() ? Source.STORE : Source.MESSAGE);
  }

  @SuppressWarnings("unchecked")
  <T> T decode(byte[] bytes, Type type, Source source) {
    if (type == Void.class) {
      return null;
    }
    byte[] packed = bytes.length == 0 ? new byte[] {MessagePack.Code.NIL} : bytes;
    try {
      Object direct =
          flat != null && type instanceof Class<?> plain ? flat.decode(packed, plain) : null;
      if (direct != null) {
        return (T) direct;
      }
      // Also keeps the reader from allocating what a damaged header announces.
      MessageUnpacker in = MessagePack.newDefaultUnpacker(packed);
      in.skipValue();
      if (in.hasNext()) {
        throw new IOException("there is more than one value");
      }
      if (type == Value.class) {
        return (T) MessagePack.newDefaultUnpacker(packed).unpackValue();
      }
      try (JsonParser parser = Tokens.parser(mapper, packed, source)) {
        return source == Source.of(mapper.getDeserializationConfig())
            ? mapper.readValue(parser, mapper.constructType(type))
            : mapper.reader().withAttribute(Source.class, source)
                .forType(mapper.constructType(type)).readValue(parser);
      }
    } catch (IOException | RuntimeException | StackOverflowError e) {
      throw new ShardbusException(ErrorCode.DECODE_FAILED,
          "cannot decode a " + type.getTypeName() + explain(e), e);
    }
  }

  // Jackson puts the path last, where the limit on an error's length would cut it off.
  private static String explain(Throwable error) {
    if (!(error instanceof JsonMappingException mapping)) {
      return ": " + (error.getMessage() == null ? error : error.getMessage());
    }
    String path = mapping.getPath().stream().limit(PATH_STEPS)
        .map(step -> step.getFieldName() == null
            ? "[" + step.getIndex() + "]" : "." + KeyNames.display(step.getFieldName()))
        .collect(Collectors.joining()).replaceFirst("^\\.", "");
    return (path.isEmpty() ? "" : " at " + path) + Kotlin.advice(error) + ": "
        + mapping.getOriginalMessage();
  }
}
