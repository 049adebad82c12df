package io.shardbus;

import static io.shardbus.Cases.equal;

import com.fasterxml.jackson.annotation.JsonProperty;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The package's own readers and writers agree with the libraries that they bypass. */
final class PackingCases {
  record Total(long total) {}

  record Mixed(int count, Long limit, boolean isOpen, String name) {}

  record Renamed(@JsonProperty("sum") long total) {}

  record Derived(long total) {
    public long getTwice() {
      return 2 * total;
    }
  }

  record Checked(long total) {
    Checked {
      total = Math.toIntExact(total) / 2;
    }

    @Override
    public long total() {
      return total + 1;
    }
  }

  private static String outcome(Supplier<Object> attempt) {
    try {
      Object result = attempt.get();
      return result == null ? "null" : result.getClass() + " " + result;
    } catch (ShardbusException e) {
      return e.getMessage();
    }
  }

  public static void flatValuesAreConvertedExactlyAsJacksonDoes() {
    List<Object> values = Arrays.asList(null, 0, -33L, 1L << 31, Long.MIN_VALUE, true, 1.0, "", "5",
        "é", "x".repeat(40), String.valueOf((char) 0xd800), BigInteger.ONE.shiftLeft(63),
        new Total(5), new Total(1L << 40), new Renamed(1), new Derived(1), new Checked(8),
        new Mixed(-1, 2L, true, "a"), new Mixed(1, null, false, "é"), Map.of("total", "5"),
        Map.of(), List.of(1));
    for (Purpose purpose : List.of(Purpose.MESSAGE, Purpose.OLD_OPERATION, Purpose.STATE)) {
      Codec direct = new Codec(purpose, Codec.UNCHANGED);
      Codec jackson = new Codec(purpose, mapper -> {});
      for (Object value : values) {
        byte[] whole = jackson.encode(value);
        equal(Arrays.toString(whole), Arrays.toString(direct.encode(value)));
        for (Class<?> type : List.of(long.class, Integer.class, Boolean.class, String.class,
            Total.class, Mixed.class, Renamed.class, Derived.class, Checked.class)) {
          for (int extra = -1; extra <= 1; extra++) {
            byte[] bytes = Arrays.copyOf(whole, whole.length + extra);
            equal(outcome(() -> jackson.decode(bytes, type)),
                outcome(() -> direct.decode(bytes, type)));
          }
        }
      }
    }
  }

  public static void everyWidthIsPackedAndReadAsTheLibraryDoes() {
    List<Object> values = new ArrayList<>();
    for (long power = 1; power != 0; power <<= 1) {
      values.addAll(List.of(power - 1, power, -power, -power - 1));
    }
    for (int size : List.of(0, 15, 16, 31, 32, 255, 256, 65_535, 65_536)) {
      values.addAll(List.of("x".repeat(size), new byte[size], Collections.nCopies(size, true),
          IntStream.range(0, size).boxed().collect(Collectors.toMap(key -> "k" + key, key -> 1))));
    }
    Codec library = new Codec(mapper -> {});
    for (Object value : values) {
      byte[] bytes = library.encode(value);
      equal(bytes, new Packer().add(value).toBytes());
      equal(bytes, library.encode(Field.parse(bytes).value()));
    }
  }
}
