package io.shardbus;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.msgpack.core.MessagePack;
import org.msgpack.value.Value;

/** Answers questions about encoded states. */
final class Packed {
  private Packed() {}

  /** Names the first field that differs, or returns null. The order of a map does not count. */
  static String difference(byte[] one, byte[] other) {
    if (Arrays.equals(one, other)) {
      return null;
    }
    if (one == null || other == null) {
      return "state";
    }
    Object before = comparable(parse(one));
    Object after = comparable(parse(other));
    if (before instanceof Map<?, ?> old && after instanceof Map<?, ?> now
        && old.keySet().equals(now.keySet())) {
      return old.keySet().stream().filter(key -> !old.get(key).equals(now.get(key)))
          .map(key -> "state." + key).findFirst().orElse(null);
    }
    return before.equals(after) ? null : "state";
  }

  /** Whether it has only zero and empty values. */
  static boolean isBlank(byte[] state) {
    return leaves(parse(state)).allMatch(leaf -> leaf.toString().matches("|0(\\.0*)?|false|null"));
  }

  /** Whether it has a timestamp, a date, a time of day, or a number that is the present time. */
  static boolean hasTime(byte[] state) {
    long now = System.currentTimeMillis();
    long day = Duration.ofDays(1).toMillis();
    return leaves(parse(state)).anyMatch(leaf -> leaf.isExtensionValue()
        || leaf.isStringValue() && leaf.toString().matches("(\\d{4}-|\\d\\d:)\\d\\d.*")
        || leaf.isNumberValue() && LongStream.of(1, 1000, day)
            .anyMatch(unit -> Math.abs(leaf.asNumberValue().toDouble() * unit - now) < 2 * day));
  }

  private static Stream<Value> leaves(Value value) {
    if (value.isMapValue()) {
      return value.asMapValue().values().stream().flatMap(Packed::leaves);
    }
    return value.isArrayValue()
        ? value.asArrayValue().list().stream().flatMap(Packed::leaves) : Stream.of(value);
  }

  // The equals of a MapValue takes quadratic time, and that of a FloatValue is false for NaN.
  private static Object comparable(Value value) {
    if (value.isMapValue()) {
      Map<Object, Object> map = new LinkedHashMap<>();
      value.asMapValue().map().forEach((key, item) -> map.put(comparable(key), comparable(item)));
      return map;
    }
    if (value.isArrayValue()) {
      return value.asArrayValue().list().stream().map(Packed::comparable).toList();
    }
    return value.isFloatValue() ? (Object) value.asFloatValue().toDouble() : value;
  }

  private static Value parse(byte[] bytes) {
    try {
      return MessagePack.newDefaultUnpacker(bytes).unpackValue();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
