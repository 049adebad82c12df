package io.shardbus;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Optional;
import org.msgpack.core.MessagePack;
import org.msgpack.value.Value;

/** Decodes what a handler receives. For a defined type, it must fit its class exactly. */
final class Payloads {
  private static final byte[] EMPTY_MAP = {MessagePack.Code.FIXMAP_PREFIX};
  private static final List<Class<?>> NULLABLE =
      List.of(Object.class, JsonNode.class, Value.class, Optional.class);

  private Payloads() {}

  /** Throws DECODE_FAILED. */
  static Object read(byte[] payload, Class<?> declared, boolean validates, Codec codec) {
    if (declared == DeadLetter.class) {
      return DeadLetter.read(payload, codec);
    }
    if (!validates) {
      return codec.decode(payload, declared);
    }
    boolean missing =
        payload.length == 0 || payload.length == 1 && payload[0] == MessagePack.Code.NIL;
    if (declared == Void.class) {
      if (!missing) {
        requireNoParameters(codec.decode(payload, Value.class));
      }
      return null;
    }
    if (!missing || NULLABLE.contains(declared)) {
      return codec.decode(payload, declared, Source.VALIDATED_MESSAGE);
    }
    if (CodeScan.isJdk(declared) || declared.isArray() || declared.isEnum()) {
      throw new ShardbusException(ErrorCode.DECODE_FAILED,
          "the payload is missing; send a " + declared.getSimpleName());
    }
    // So a method that had no parameters can gain optional ones.
    return codec.decode(EMPTY_MAP, declared, Source.VALIDATED_MESSAGE);
  }

  private static void requireNoParameters(Value payload) {
    if (!payload.isMapValue() || payload.asMapValue().size() > 0) {
      Object found = payload.isMapValue()
          ? "the key " + payload.asMapValue().getKeyValueArray()[0].toJson() : "a payload";
      throw new ShardbusException(ErrorCode.DECODE_FAILED,
          "the method has no parameters, but got " + found + "; leave that out");
    }
  }
}
