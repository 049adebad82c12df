package io.shardbus;

import static io.shardbus.Cases.equal;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonValue;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.YearMonth;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.Arrays;
import java.util.Collection;
import java.util.Date;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Random nested values are recovered equal or refused, and supported ones are never refused. */
final class RandomCases {
  enum Stage {
    OPEN,
    PAID {}
  }

  enum Level {
    LOW, HIGH;

    @JsonValue
    int number() {
      return 10 * ordinal() + 1;
    }
  }

  sealed interface Item {}

  record Numbers(long wide, byte tiny, BigInteger unsigned, double ratio, float rough,
      BigDecimal price, OptionalLong count) implements Item {}

  record Names(String text, char letter, UUID id, Stage stage, Level level, ByteBuffer blob,
      boolean flag) implements Item {}

  record Moments(Instant at, Duration delay, LocalDate day, LocalTime time, LocalDateTime local,
      OffsetDateTime offset, ZonedDateTime zoned, ZoneId zone, YearMonth month) implements Item {}

  record Keyed(Map<Long, Item> byNumber, Map<Instant, Level> byTime, Map<Level, Stage> byLevel,
      Map<UUID, Stage> byId, Map<LocalDate, Stage> byDay, Map<BigDecimal, Stage> byPrice,
      Map<Float, Stage> byRatio) implements Item {}

  @JsonFormat(shape = JsonFormat.Shape.ARRAY)
  record Pair<T>(int number, T second) {}

  record Wrapped(Pair<Item> pair, Optional<Item> maybe) implements Item {}

  record Listed(Collection<Item> items) implements Item {}

  record Unique(Set<Item> items) implements Item {}

  record Mapped(Map<Item, Item> items) implements Item {}

  record Any(Object value) implements Item {}

  record Hidden(@JsonIgnore String secret) implements Item {}

  record Doubtful(Optional<Optional<String>> nested, Date date) implements Item {}

  private static final List<Object> PLAIN = Arrays.asList(null, 5, 5L, 0.1f, -0.0, Double.NaN, "",
      true, Instant.MIN, List.of(1L, 2), Map.of("a", 1L), Map.of(3, "x"), Map.of(List.of(1), 2));
  private static final List<Object> NEEDS_DECLARATION = List.of((short) 1, 'x', BigDecimal.ONE,
      new UUID(1, 2), Stage.OPEN, Set.of(1), Duration.ZERO, Optional.of(1), new Any(1), new int[1],
      BigInteger.TEN.pow(30), "half " + Character.MIN_HIGH_SURROGATE, new Object(),
      Map.of(Stage.OPEN, 1), new StringBuilder(), (Runnable) () -> {}, Duration.ofDays(1 << 20));

  private final Random random;
  private boolean supported = true;
  private boolean convertible; // by a type that is not strict, as WriteCases shows

  private RandomCases(long seed) {
    random = new Random(new SplittableRandom(seed).nextLong());
  }

  public static void randomValuesComeBackEqualOrAreRefused() {
    Store<Item> lenient = Store.of(Item.class);
    Store<Item> strict = Store.of(Store.type(Item.class, null).durable().strictState());
    Store<Item> events = Store.of(Store.type(Item.class, null).durable().strictState()
        .events(Item.class, AtomicReference::set));
    for (int seed = 0; seed < Integer.getInteger("shardbus.seeds", 600); seed++) {
      RandomCases values = new RandomCases(seed);
      Item item = values.item(3);
      Store<Item> store = values.convertible ? strict : lenient;
      byte[] bytes;
      try {
        bytes = seed % 2 == 0 ? store.commit(item) : events.emit(item);
      } catch (ShardbusException e) {
        if (values.supported) {
          throw new AssertionError("seed " + seed + " was refused: " + item, e);
        }
        continue;
      }
      Item copy = seed % 2 == 0 ? store.recover(bytes) : events.recover(null, bytes);
      equal(List.of(seed, item), List.of(seed, copy));
    }
  }

  private Item item(int depth) {
    Supplier<Item> inner = () -> item(depth - 1);
    return switch (random.nextInt(depth == 0 ? 5 : 12)) {
      case 0 -> new Numbers(number(), (byte) number(), new BigInteger(64, random),
          Double.longBitsToDouble(number()), random.nextFloat(), price(),
          OptionalLong.of(number()));
      case 1 -> new Names(pick(List.of("", "größer 😀", "null", "5", "\0")),
          (char) random.nextInt(300), new UUID(number(), number()), pick(List.of(Stage.values())),
          pick(List.of(Level.values())), ByteBuffer.wrap(new BigInteger(40, random).toByteArray()),
          random.nextBoolean());
      case 2 -> moments();
      case 3 -> new Any(pick(PLAIN));
      case 4 -> unsupported();
      case 5 -> new Keyed(Map.of(number(), inner.get()), Map.of(instant(), Level.HIGH),
          Map.of(Level.HIGH, Stage.PAID), Map.of(new UUID(number(), 1), Stage.OPEN),
          Map.of(moments().day(), Stage.OPEN), Map.of(price(), Stage.OPEN),
          Map.of(random.nextFloat(), Stage.OPEN));
      case 6 -> new Wrapped(new Pair<>(random.nextInt(), inner.get()),
          random.nextBoolean() ? Optional.empty() : Optional.of(inner.get()));
      case 7 -> new Unique(Set.copyOf(several(inner)));
      case 8 -> new Unique(new LinkedHashSet<>(several(inner)));
      case 9 -> new Mapped(several(this::moments).stream()
          .collect(Collectors.toMap(key -> key, key -> inner.get())));
      default -> new Listed(several(inner));
    };
  }

  private Item unsupported() {
    supported = false;
    Item item = switch (random.nextInt(7)) {
      case 0 -> new Hidden("secret");
      case 1 -> new Doubtful(Optional.of(Optional.empty()), null);
      case 2 -> new Doubtful(Optional.empty(), java.sql.Timestamp.from(instant()));
      case 3 -> new Listed(Set.of(new Any(1)));
      default -> new Any(pick(NEEDS_DECLARATION));
    };
    convertible |= item instanceof Hidden || item instanceof Any any
        && (any.value() instanceof Number || any.value() instanceof Record);
    return item;
  }

  private Moments moments() {
    ZonedDateTime zoned = instant().atZone(ZoneId.of(pick(List.of("Europe/Paris", "Z", "+05:45"))));
    return new Moments(instant(), Duration.ofNanos(number()), zoned.toLocalDate(),
        zoned.toLocalTime(), zoned.toLocalDateTime(), zoned.toOffsetDateTime(), zoned,
        zoned.getZone(), YearMonth.from(zoned));
  }

  private Instant instant() {
    return Instant.ofEpochSecond(random.nextLong() >> random.nextInt(28, 34),
        random.nextBoolean() ? 0 : random.nextInt(1_000_000_000));
  }

  private BigDecimal price() {
    return BigDecimal.valueOf(number(), random.nextInt(-3, 30));
  }

  private long number() {
    return random.nextLong() >> random.nextInt(Long.SIZE);
  }

  private List<Item> several(Supplier<Item> item) {
    return Stream.generate(item).limit(random.nextInt(4)).toList();
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
