package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.msgpack.core.MessagePack;
import org.msgpack.core.MessagePackException;
import org.msgpack.core.MessageUnpacker;
import org.msgpack.value.Value;
import org.msgpack.value.ValueFactory;
import org.msgpack.value.ValueType;

/** A received value. Missing elements and keys read as nil; a wrong type throws MALFORMED. */
record Field(Value value) {
  static final Field NIL = new Field(ValueFactory.newNil());
  private static final long INTEGER_MAX = (1L << 53) - 1;
  private static final int DEPTH_MAX = 32;

  static Field parse(byte[] bytes) {
    return read(MessagePack.newDefaultUnpacker(bytes), bytes.length);
  }

  /** Reads the next value of an input that has {@code size} bytes in all. */
  static Field read(MessageUnpacker in, int size) {
    try {
      return new Field(readValue(in, size, 0));
    } catch (IOException | MessagePackException e) {
      throw new ShardbusException(ErrorCode.MALFORMED, "not MessagePack: " + e, e);
    }
  }

  // The library's own reader allocates whatever a header announces, and nests without limit.
  private static Value readValue(MessageUnpacker in, int size, int depth) throws IOException {
    ValueType type = in.getNextFormat().getValueType();
    if (type != ValueType.ARRAY && type != ValueType.MAP) {
      return in.unpackValue();
    }
    long count = type == ValueType.MAP ? 2L * in.unpackMapHeader() : in.unpackArrayHeader();
    if (depth == DEPTH_MAX || count > size - in.getTotalReadBytes()) {
      throw new IOException("a container is nested too deeply or longer than its frame");
    }
    Value[] items = new Value[(int) count];
    for (int i = 0; i < items.length; i++) {
      items[i] = readValue(in, size, depth + 1);
    }
    return type == ValueType.MAP
        ? ValueFactory.newMap(items, true) : ValueFactory.newArray(items, true);
  }

  boolean isNil() {
    return value.isNilValue();
  }

  Field at(int index) {
    return new Field(expect(value.isArrayValue(), "an array").asArrayValue().getOrNilValue(index));
  }

  /** Returns the elements of an array, or none for nil. */
  List<Field> items() {
    int size = isNil() ? 0 : expect(value.isArrayValue(), "an array").asArrayValue().size();
    List<Field> items = new ArrayList<>(size);
    for (int index = 0; index < size; index++) {
      items.add(at(index));
    }
    return items;
  }

  /** Looks up a key of a map; nil is an empty map. The last duplicate wins. */
  Field get(String key) {
    if (isNil()) {
      return NIL;
    }
    Value[] pairs = expect(value.isMapValue(), "a map").asMapValue().getKeyValueArray();
    for (int i = pairs.length - 2; i >= 0; i -= 2) {
      if (pairs[i].isRawValue() && new Field(pairs[i]).text().equals(key)) {
        return new Field(pairs[i + 1]);
      }
    }
    return NIL;
  }

  long number() {
    double number = expect(value.isNumberValue(), "an integer").asNumberValue().toDouble();
    expect(number >= 0 && number <= INTEGER_MAX && number == Math.rint(number), "an integer");
    return (long) number;
  }

  long number(long absent) {
    return isNil() ? absent : number();
  }

  boolean flag() {
    return !isNil() && expect(value.isBooleanValue(), "a bool").asBooleanValue().getBoolean();
  }

  /** Returns the bytes of a bin or str; nil is empty. */
  byte[] bytes() {
    return isNil() ? new byte[0] : expect(value.isRawValue(), "bytes").asRawValue().asByteArray();
  }

  String text() {
    return new String(bytes(), UTF_8);
  }

  Value expect(boolean holds, String what) {
    if (!holds) {
      throw new ShardbusException(
          ErrorCode.MALFORMED, "expected " + what + ", got " + value.getValueType());
    }
    return value;
  }
}
