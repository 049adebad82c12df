package io.shardbus;

import static io.shardbus.Cases.equal;
import static io.shardbus.Cases.refused;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonInclude;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZonedDateTime;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicLong;

/** Stored data meets a class that has changed since. */
final class ChangedTypeCases {
  private static final Codec PLAIN = new Codec(Purpose.MESSAGE, true, mapper -> {});

  enum Stage { OPEN, PAID }

  record Line(int qty, long discount, Optional<String> note) {}

  record Order(long total, long limit, List<String> tags, Line first, Map<Integer, Line> lines) {}

  @JsonFormat(shape = JsonFormat.Shape.ARRAY)
  record Pair(int number, String text) {}

  sealed interface Tagged {}

  record Kinds(Boolean flag, String text, Double wide, Float narrow, Long count, Integer small,
      Byte tiny, Character letter, Stage stage, BigDecimal price, Instant at, UUID id, byte[] blob,
      boolean[] flags, float[] floats, Set<String> set, Pair pair, List<String> texts,
      Map<String, Long> byText, Map<Integer, Long> byNumber, Optional<Long> maybe,
      AtomicLong counter, OptionalDouble ratio, OptionalInt rank) implements Tagged {}

  private static byte[] stored(String field, Object value) {
    return PLAIN.encode(Map.of(field, value));
  }

  public static void addedFieldHasItsValueInNewEntityOrElseZero() {
    Line first = new Line(1, 10, Optional.of("new"));
    Order initial = new Order(0, 100, List.of("new"), first, Map.of(1, first));
    byte[] old = PLAIN.encode(
        Map.of("total", 5, "first", Map.of("qty", 2), "lines", Map.of(3, Map.of("qty", 7))));
    Order expected = new Order(5, 100, List.of("new"), new Line(2, 10, Optional.of("new")),
        Map.of(3, new Line(7, 0, Optional.empty())));
    equal(expected, Store.of(Store.type(Order.class, initial).durable()).recover(old));
    equal(expected, Store.of(Store.type(Order.class, initial)).recover(old));
  }

  public static void omittedOrAliasedFieldIsNotTakenForAnAddedOne() {
    record State(@JsonInclude(JsonInclude.Include.NON_NULL) String note,
        @JsonAlias("balance") long amount) {}

    equal(new State(null, 5), Store.of(Store.type(State.class, new State("new", 1)).durable())
        .recover(stored("balance", 5)));
  }

  public static void retypedFieldIsRefused() {
    Object[][] changes = {{"flag", 5, 1, "true"}, {"text", 5, true, 1.5, new byte[1]},
        {"wide", "1.5", "NaN", (1L << 53) + 1}, {"narrow", 0.1, 16_777_217}, {"tiny", 200},
        {"count", 2.0, "5", "", true, BigInteger.ONE.shiftLeft(63)}, {"small", 1L << 32},
        {"letter", 65, ""}, {"stage", 1, "1", "GONE"}, {"price", 0.1, 5, ""}, {"id", ""},
        {"at", 5, "2027-03-01T18:30:00"}, {"blob", "text", List.of(1)}, {"flags", List.of(5)},
        {"floats", List.of(0.1)}, {"set", List.of("a", "a")}, {"pair", List.of(1, "x", 2)},
        {"texts", List.of(5)}, {"byText", Map.of(3, 1)}, {"byNumber", Map.of("007", 1)},
        {"maybe", "5"}, {"counter", "5"}, {"ratio", "1.5"}, {"rank", "5", 1.5}};
    Store<Tagged> store = Store.of(Tagged.class);
    for (Object[] change : changes) {
      for (Object value : Arrays.copyOfRange(change, 1, change.length)) {
        Map<Object, Object> tagLast = new LinkedHashMap<>(Map.of(change[0], value));
        tagLast.put("$type", "Kinds");
        refused("at " + change[0], () -> store.recover(PLAIN.encode(tagLast)));
      }
    }
  }

  public static void storedTimeLoadsAsAnyTimeUnlessStrictStateWouldLoseItsZone() {
    record State(Instant at, OffsetDateTime offset, ZonedDateTime zoned) {}

    Store<State> store = Store.of(State.class);
    String paris = "1970-01-01T01:00:00+01:00[Europe/Paris]";
    for (Object time : List.of(Instant.EPOCH, "1970-01-01T01:00:00+01:00", paris)) {
      equal(Instant.EPOCH, store.recover(stored("at", time)).at());
      equal(Instant.EPOCH, store.recover(stored("offset", time)).offset().toInstant());
      equal(Instant.EPOCH, store.recover(stored("zoned", time)).zoned().toInstant());
    }
    Store<State> strict = Store.of(Store.type(State.class, null).durable().strictState());
    refused("at at", () -> strict.recover(stored("at", paris)));
    refused("at offset", () -> strict.recover(stored("offset", paris)));
  }

  public static void widenedFieldLoads() {
    Store<Kinds> store = Store.of(Kinds.class);
    equal(5.0, store.recover(stored("wide", 5)).wide());
    equal(null, store.recover(stored("wide", 5)).count());
    equal(1L << 40, store.recover(stored("counter", 1L << 40)).counter().get());
    equal(2.5f, store.recover(stored("narrow", 2.5)).narrow());
    equal(Optional.of(5L), store.recover(stored("maybe", 5)).maybe());
    equal(new UUID(0, 0), store.recover(stored("id", new byte[16])).id());
  }

  public static void renamedFieldIsRefusedWithItsPath() {
    byte[] old = stored("lines", Map.of(3, Map.of("count", 7)));
    refused("at lines.3: there is no field for the stored key \"count\"; restore",
        () -> Store.of(Order.class).recover(old));
    refused("at lines.3", () -> Store.of(Store.type(Order.class, null)).recover(old));
  }

  public static void strictStateRefusesKeysThatAreDroppedByDefault() {
    @JsonIgnoreProperties(ignoreUnknown = true)
    record Lenient(long total) {}

    record Moved(long total) {}

    byte[] old = PLAIN.encode(Map.of("total", 5, "gone", 1));
    equal(new Moved(5), Store.of(Store.type(Moved.class, null)).recover(old));
    refused("gone", () -> Store.of(Store.type(Moved.class, null).strictState()).recover(old));
    Store<Lenient> lenient = Store.of(Store.type(Lenient.class, new Lenient(0)).durable());
    equal(new Lenient(5), lenient.recover(old));
    refused("total", () -> lenient.recover(stored("renamed", 5)));
    refused("gone",
        () -> Store.of(Store.type(Lenient.class, null).durable().strictState()).recover(old));
  }

  public static void upgradeKeepsLargeDataAndEveryKindOfKey() {
    record State(List<Integer> many, Instant at, Map<Pair, Instant> byPair,
        Map<Duration, BigDecimal> byDelay, Map<Integer, String> byNumber,
        Map<String, Object> extras) {}

    State state = new State(Collections.nCopies(65_537, 1), Instant.MAX,
        Map.of(new Pair(1, "x"), Instant.EPOCH),
        Map.of(Duration.ofDays(1), new BigDecimal("9".repeat(2000))), Map.of(3, "x"),
        Map.of("long", 5L, "int", 5, "float", 0.1f));
    byte[] old = Store.of(State.class).commit(state);
    equal(true, state.equals(Store.of(Store.type(State.class, null).durable().version(2)
        .upgradeState((version, tree) -> {
          equal("x", tree.at("/byNumber/3").asText());
          return tree;
        })).recover(old)));
  }

  sealed interface Booking {}

  interface Sales {
    record Booked(long amount) implements Booking {}
  }

  interface Refunds {
    record Booked(long amount) implements Booking {}
  }

  public static void twoKindsWithOneNameAreRefused() {
    record Log(List<Booking> bookings) {}

    refused("both stored as \"Booked\"",
        () -> Store.of(Store.type(Long.class, 0L).events(Booking.class, (self, event) -> {})));
    refused("both stored as \"Booked\"", () -> Store.of(Log.class)
        .recover(stored("bookings", List.of(Map.of("$type", "Booked", "amount", 5)))));
  }

  public static void eventIsNeverReadAsAnotherKind() {
    record Deposited(long amount) {}

    var type = Store.type(Long.class, 0L).durable().events(Deposited.class, (self, event) -> {});
    refused("sealed interface", () -> type.events(Line.class, (self, event) -> {}));
    refused("Withdrawn", () -> Store.of(type)
        .recover(null, PLAIN.encode(Map.of("$type", "Withdrawn", "amount", 30))));
  }
}
