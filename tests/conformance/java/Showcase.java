import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonValue;
import io.shardbus.EntityType;
import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;

/** The suite's entity whose state has every kind of the value model. */
final class Showcase {
  enum Stage { OPEN, PAID }

  enum Level {
    LOW, HIGH;

    @JsonValue
    int number() {
      return ordinal() + 1;
    }
  }

  @JsonFormat(shape = JsonFormat.Shape.ARRAY)
  record Pair(long number, String text) {}

  record Line(int qty) {}

  sealed interface Payment {}

  record Card(String last4) implements Payment {}

  record Cash(long amount) implements Payment {}

  // Java does not allow a component named wait.
  record State(long smallest, BigInteger largest, double ratio, double whole, boolean flag,
      String text, byte[] blob, Instant at, LocalDate day, @JsonProperty("wait") Duration delay,
      BigDecimal price, UUID key, Stage stage, Level level, Set<String> seats, Pair pair,
      Map<Integer, Line> lines, Optional<String> note, Optional<String> coupon,
      List<Payment> payments) {}

  private static final State SAMPLE = new State(Long.MIN_VALUE,
      new BigInteger("18446744073709551615"), 2.5, 2.0, true, "größer", new byte[] {0, -1},
      Instant.parse("2027-03-01T18:30:00.123Z"), LocalDate.of(2027, 3, 1),
      Duration.ofMillis(90_500), new BigDecimal("12.50"),
      UUID.fromString("123e4567-e89b-12d3-a456-426614174000"), Stage.PAID, Level.HIGH,
      Set.of("A1", "B2"), new Pair(7, "x"), Map.of(3, new Line(7)), Optional.empty(),
      Optional.of("c"), List.of(new Card("4242"), new Cash(5)));

  private State state = new State(0, BigInteger.ZERO, 0, 0, false, "", new byte[0], Instant.EPOCH,
      LocalDate.EPOCH, Duration.ZERO, BigDecimal.ZERO, new UUID(0, 0), Stage.OPEN, Level.LOW,
      Set.of(), new Pair(0, ""), Map.of(), Optional.empty(), Optional.empty(), List.of());

  static EntityType<Showcase> type() {
    return EntityType.of("showcase", Showcase::new).shards(16).durable()
        .state(State.class, self -> self.state, (self, state) -> self.state = state)
        .action("fill", Void.class, (self, context, none) -> self.state = SAMPLE)
        .action("put", State.class, (self, context, state) -> self.state = state)
        .reader("get", Void.class, (self, context, none) -> self.state)
        .reader("check", Void.class, (self, context, none) -> self.differences());
  }

  private List<String> differences() throws ReflectiveOperationException {
    List<String> names = new ArrayList<>();
    for (RecordComponent component : State.class.getRecordComponents()) {
      Method getter = component.getAccessor();
      if (!Objects.deepEquals(getter.invoke(state), getter.invoke(SAMPLE))) {
        JsonProperty renamed = getter.getAnnotation(JsonProperty.class);
        names.add(renamed == null ? component.getName() : renamed.value());
      }
    }
    return names;
  }
}
