package io.shardbus;

import com.fasterxml.jackson.core.ObjectCodec;
import java.io.IOException;
import java.math.BigInteger;
import java.util.HexFormat;
import org.msgpack.core.MessageBufferPacker;

/**
 * Carries a map key of any kind through Jackson, whose keys are strings. Such a name starts with a
 * low surrogate, which no valid text does.
 */
final class KeyNames {
  private static final char SCALAR = Character.MIN_LOW_SURROGATE;
  private static final char PACKED = SCALAR + 1;

  private KeyNames() {}

  /** Without the mark, a number or boolean can also be read as text. */
  static String ofScalar(Object key, boolean marked) {
    return marked ? SCALAR + key.toString() : key.toString();
  }

  static String ofPacked(byte[] key) {
    return PACKED + HexFormat.of().formatHex(key);
  }

  static boolean isScalar(String name) {
    return !name.isEmpty() && name.charAt(0) == SCALAR;
  }

  static boolean isPacked(String name) {
    return !name.isEmpty() && name.charAt(0) == PACKED;
  }

  /** Returns the key's MessagePack. */
  static byte[] bytes(String name) throws IOException {
    if (isPacked(name)) {
      return HexFormat.of().parseHex(name, 1, name.length());
    }
    String text = display(name);
    try (MessageBufferPacker out = Generator.SMALL.newBufferPacker()) {
      if (!isScalar(name)) {
        out.packString(text);
      } else if (text.equals("true") || text.equals("false")) {
        out.packBoolean(text.equals("true"));
      } else if (isInteger(text)) {
        out.packBigInteger(new BigInteger(text));
      } else {
        out.packDouble(Double.parseDouble(text));
      }
      return out.toByteArray();
    }
  }

  static boolean isInteger(String text) {
    return text.matches("-?[0-9]{1,20}");
  }

  /** Returns the key as a value with no declared type. */
  static Object plain(ObjectCodec mapper, String name) throws IOException {
    return isScalar(name) || isPacked(name)
        ? mapper.readValue(Tokens.parser(mapper, bytes(name), Source.STORE), Object.class) : name;
  }

  static String display(String name) {
    return isScalar(name) || isPacked(name) ? name.substring(1) : name;
  }
}
