package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.List;
import org.msgpack.value.Value;
import org.msgpack.value.ValueFactory;

/** A received value. Missing elements and keys read as nil; a wrong type throws MALFORMED. */
record Field(Value value) {
  static final Field NIL = new Field(ValueFactory.newNil());
  private static final long INTEGER_MAX = (1L << 53) - 1;

  static Field parse(byte[] bytes) {
    return new Field(new Unpacker(bytes).next());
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
