package io.shardbus;

import static io.shardbus.Cases.equal;
import static io.shardbus.Cases.refused;

import java.math.BigDecimal;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.Date;
import java.util.EnumSet;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/** The forms of payloads and replies. */
final class MessageCases {
  private static final Codec CODEC = new Codec(mapper -> {});

  sealed interface Payment {}

  record Cash(int amount) implements Payment {}

  enum Size { SMALL, LARGE }

  private static Object plain(Object value) {
    return CODEC.decode(CODEC.encode(value), Object.class);
  }

  public static void timesHaveTheFormsOfTheModel() {
    ZonedDateTime zoned = ZonedDateTime.of(2027, 3, 1, 19, 30, 0, 0, ZoneId.of("Europe/Paris"));
    equal("2027-03-01T19:30:00+01:00[Europe/Paris]", plain(zoned));
    equal("2027-03-01T19:30:00", plain(zoned.toLocalDateTime()));
    equal(zoned.toInstant(), plain(zoned.toInstant()));
    equal(zoned.toInstant(),
        CODEC.decode(CODEC.encode("2027-03-01T19:30:00+01:00"), Instant.class));
    equal(Date.from(zoned.toInstant()), CODEC.decode(CODEC.encode(zoned.toInstant()), Date.class));
  }

  public static void variantsInListsKeepTheirNames() {
    equal(List.of(Map.of("$type", "Cash", "amount", 5)), plain(List.of(new Cash(5))));
  }

  public static void zonedTimeArrivesAsAnyTime() {
    ZonedDateTime zoned = ZonedDateTime.parse("2027-10-31T02:30:00+01:00[Europe/Paris]");
    equal(zoned.toInstant(), CODEC.decode(CODEC.encode(zoned), Instant.class));
    equal(zoned.toOffsetDateTime(), CODEC.decode(CODEC.encode(zoned), OffsetDateTime.class));
  }

  public static void scalarKeysAreTextByDefault() {
    for (Object key : List.of(3, 3L, 2.5, true)) {
      equal(CODEC.encode(Map.of(key.toString(), 7)), CODEC.encode(Map.of(key, 7)));
    }
  }

  public static void keysHaveTheFormsOfTheirValues() {
    Codec portable = new Codec(Purpose.MESSAGE, true, mapper -> {});
    equal("810307", HexFormat.of().formatHex(portable.encode(Map.of(3L, 7))));
    equal("81d6ff0000000007", HexFormat.of().formatHex(CODEC.encode(Map.of(Instant.EPOCH, 7))));
    equal(Map.of(List.of(1), 7), plain(Map.of(List.of(1), 7)));
  }

  public static void unorderedSetsAreSorted() {
    equal(List.of(-300, -1, 2.5, 1L << 40), plain(Set.of(1L << 40, 2.5, -1, -300)));
    equal(List.of("aa", "b", "Ａ", "😀"), plain(Set.of("😀", "Ａ", "b", "aa")));
    equal(List.of(List.of(9), List.of(1, 2)), plain(Set.of(List.of(1, 2), List.of(9))));
    equal(List.of("b", "a"), plain(new LinkedHashSet<>(List.of("b", "a"))));
  }

  public static void equalSetsAreOneOperation() throws InterruptedException {
    try (Client client = ReleasedCases.connect()) {
      EntityRef once = client.entity("echo", "sets").withOperation("once");
      for (Set<Size> sizes : List.of(EnumSet.allOf(Size.class), Set.of(Size.values()),
          new TreeSet<>(Set.of(Size.values())).descendingSet())) {
        equal(List.of("LARGE", "SMALL"), once.ask("echo", sizes, Object.class).join());
      }
    }
  }

  public static void messagesAreConvertedButNotIntoOtherNumbers() {
    equal(new BigDecimal("12.5"), CODEC.decode(CODEC.encode(12.5), BigDecimal.class));
    equal(0.1f, CODEC.decode(CODEC.encode(0.1), float.class));
    equal(new byte[] {'a'}, CODEC.decode(CODEC.encode("a"), byte[].class));
    refused("5 does not fit", () -> CODEC.decode(CODEC.encode(5), boolean.class));
    refused("200", () -> CODEC.decode(CODEC.encode(List.of(200)), byte[].class));
    refused("70000", () -> CODEC.decode(CODEC.encode(70_000), short.class));
  }
}
