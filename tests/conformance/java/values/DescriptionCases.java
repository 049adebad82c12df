package io.shardbus;

import static io.shardbus.Cases.contains;
import static io.shardbus.Cases.equal;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonAnySetter;
import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonTypeName;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.annotation.JsonValue;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/** A worker describes exactly what its codec accepts and writes, and "any" where it cannot know. */
final class DescriptionCases {
  enum Stage {
    OPEN,
    @JsonProperty("paid")
    PAID
  }

  record Line(long count, String note) {}

  /** The expected shapes write {@code ?x} for an optional x. */
  private static String text(Object shape) {
    if (!(shape instanceof List<?> list)) {
      return String.valueOf(shape);
    }
    return Shapes.isKind(shape.equals(List.of()) ? "" : shape, "optional") ? "?" + text(list.get(1))
        : "[" + String.join(" ", list.stream().map(DescriptionCases::text).toList()) + "]";
  }

  private static EntityType<Object> type() {
    return EntityType.of("t", () -> {
      throw new AssertionError("describing must not make an entity");
    });
  }

  private static Map<String, Object> describe(EntityType<?> type, Consumer<ObjectMapper> mapper) {
    return Description.of(type.seal(), false, mapper);
  }

  private static String state(Class<?> state, Consumer<ObjectMapper> mapper) {
    return text(
        describe(type().state(state, self -> null, (self, saved) -> {}), mapper).get("state"));
  }

  private static String event(Class<?> event) {
    return text(describe(type().events(event, (self, one) -> {}), Codec.UNCHANGED).get("events"));
  }

  private static String method(Class<?> both, String part) {
    Object methods = describe(type().handler("m", both, both, (self, context, payload) -> payload),
        Codec.UNCHANGED).get("methods");
    return text(((Map<?, ?>) ((Map<?, ?>) methods).get("m")).get(part));
  }

  public static void everyKindOfTheModelIsDescribed() {
    @JsonFormat(shape = JsonFormat.Shape.ARRAY)
    record Pair(String right, int left) {}

    record All(boolean a, double b, byte[] c, Instant d, LocalDate e, Duration f, BigDecimal g,
        UUID h, Stage i, Set<String> j, long[] k, Map<Long, Optional<Integer>> l, Pair m, Object n,
        Map<Stage, Object> o) {}

    equal("[record All [[a bool true] [b float true] [c ?bytes true] [d ?time true] "
        + "[e ?date true] [f ?duration true] [g ?decimal true] [h ?uuid true] "
        + "[i ?[enum OPEN paid] true] [j ?[set ?str] true] [k ?[list int] true] "
        + "[l ?[map int ?int] true] [m ?[tuple ?str int] true] [n any true] "
        + "[o ?[map [enum OPEN paid] any] true]]]", state(All.class, Codec.UNCHANGED));
  }

  public static void indexesAreDescribedInTheirOrder() {
    equal(false, describe(type(), Codec.UNCHANGED).containsKey("indexes"));
    for (var type : List.of(type(), EntityType.define("t", Object::new).inMemory())) {
      type.index("owner", "created").index("address.city");
      equal("[[owner created] [address.city]]",
          text(describe(type, Codec.UNCHANGED).get("indexes")));
      contains("\"indexes\":[[\"owner\",\"created\"],[\"address.city\"]]",
          Description.toJson(List.of(type), false, Codec.UNCHANGED));
    }
  }

  public static void onlyFieldsThatNoNewEntityFillsHaveDefaults() {
    record State(Line direct, List<Line> listed, Optional<Line> maybe) {}

    String blank = "?[record Line [[count int true 0] [note ?str true null]]]";
    equal("[record State [[direct [record Line [[count int true] [note ?str true]]] true] "
        + "[listed ?[list " + blank + "] true] [maybe " + blank + " true]]]",
        state(State.class, Codec.UNCHANGED));
  }

  static final class Mutable {
    private long created = System.nanoTime();
    private boolean done;
    private List<String> tags = new ArrayList<>();
    private transient int cache;
    @JsonIgnore private int ignored;
  }

  static final class Prepared {
    private long created;

    Prepared() {
      prepare();
    }

    private void prepare() {
      created = System.nanoTime();
    }
  }

  public static void fieldThatItsConstructorMaySetHasNoDefault() {
    equal("[union [record Mutable [[created int true] [done bool true false] "
        + "[tags ?[list ?str] true]]]]", event(Mutable.class));
    equal("[union [record Prepared [[created int true]]]]", event(Prepared.class));
  }

  sealed interface Term {}

  @JsonTypeName("zero")
  record Zero() implements Term {}

  record Next(Term of) implements Term {}

  public static void variantsAndRecursiveTypesAreDescribed() {
    record Tree(List<Tree> children) {}

    equal("[union [record Next [[of ?[union [ref Next] [record zero []]] true null]]] "
        + "[record zero []]]", event(Term.class));
    equal("[record Tree [[children ?[list ?[ref Tree]] true]]]",
        state(Tree.class, Codec.UNCHANGED));
  }

  public static void messagesFollowTheirOwnRules() {
    record Order(long count, @JsonProperty(required = true) String item,
        @JsonAlias("remark") @JsonInclude(JsonInclude.Include.NON_NULL) String note,
        Optional<Long> limit, Map<Long, String> byId) {}

    equal("?[record Order [[byId ?[map any ?str] true null] [count int false] [item ?str false] "
        + "[limit ?int true null] [note ?str true] [remark ?str true]]]",
        method(Order.class, "parameters"));
    equal("?[record Order [[byId ?[map any ?str] false] [count int false] [item ?str false] "
        + "[limit ?int false] [note ?str true]]]", method(Order.class, "reply"));
    equal("any", method(Void.class, "parameters"));
    equal("nil", method(Void.class, "reply"));
  }

  public static void tupleInPayloadKeepsItsOrder() {
    @JsonFormat(shape = JsonFormat.Shape.ARRAY)
    record Row(String z, int y, boolean x, double w, UUID v) {}

    equal("?[tuple ?str int bool float ?uuid]", method(Row.class, "parameters"));
  }

  record Code(@JsonValue String text) {}

  static final class Flat {
    @JsonUnwrapped private Prepared inner;
  }

  static final class Open {
    @JsonAnySetter
    void put(String key, Object value) {}
  }

  static final class Broken {
    @JsonProperty("x") private int one;
    @JsonProperty("x") private int other;
  }

  public static void whatIsUncertainIsAny() {
    record State(@JsonSerialize(using = ToStringSerializer.class) long a, Code b, Flat c, Open d,
        @JsonFormat(shape = JsonFormat.Shape.NUMBER) Stage e, Runnable f) {}

    equal("[record State [[a any true] [b any true] [c any true] [d any true] [e any true] "
        + "[f any true]]]", state(State.class, Codec.UNCHANGED));
    equal("any", state(Broken.class, Codec.UNCHANGED));
  }

  public static void descriptionFollowsTheApplicationsMapper() {
    record State(long bigCount, Stage stage) {}

    equal("[record State [[big_count any true] [stage ?[enum 0 1] true]]]",
        state(State.class, mapper -> mapper.enable(SerializationFeature.WRITE_ENUMS_USING_INDEX)
            .setPropertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE).registerModule(
                new SimpleModule().addSerializer(long.class, ToStringSerializer.instance))));
  }

  sealed interface Wide {}

  record W1(Wide a, Wide b, Wide c) implements Wide {}

  record W2(Wide a, Wide b, Wide c) implements Wide {}

  record W3(Wide a, Wide b, Wide c) implements Wide {}

  record W4(Wide a, Wide b, Wide c) implements Wide {}

  record W5(Wide a, Wide b, Wide c) implements Wide {}

  record W6(Wide a, Wide b, Wide c) implements Wide {}

  record W7(Wide a, Wide b, Wide c) implements Wide {}

  public static void descriptionThatIsTooLargeLosesItsDeepestLevels() {
    Map<String, Object> description =
        describe(type().events(Wide.class, (self, one) -> {}), Codec.UNCHANGED);
    contains("[union [record W1 [[a ?[union [ref W1] [record W2", text(description.get("events")));
    equal(true, Description.pack(description).length <= 65_536);
  }

  public static void workerWhoseDescriptionsExceedOneFrameStillAttaches() throws Exception {
    EntityType<?>[] types = IntStream.range(0, 20).mapToObj(number -> {
      EntityType<Object> type = EntityType.of("many" + number, Object::new).shards(1);
      IntStream.range(0, 500).forEach(
          method -> type.handler("m" + method, Line.class, (self, context, line) -> line.count()));
      return type;
    }).toArray(EntityType<?>[]::new);
    try (Worker worker = Worker.start(
        ScriptedNode.options(System.getProperty("shardbus.address")), types)) {
      equal(3L, worker.entity("many19", "").ask("m0", new Line(3, ""), Long.class).join());
    }
  }

  public static void helloCarriesTheDescription() throws Exception {
    try (FakeNode node = new FakeNode(true, 1, EntityType.of("t", Object::new).coalesce("get")
        .reader("get", Void.class, long.class, (self, context, none) -> "five"))) {
      Field description =
          Field.parse(node.hello.get("behaviours").get("t").get("description").bytes());
      equal("{\"flags\":[\"coalesce\",\"read_only\"],\"parameters\":\"any\","
          + "\"reply\":[\"optional\",\"int\"]}",
          description.get("methods").get("get").value().toJson());
      node.send(FakeNode.invoke(1, 1, "get"));
      contains("FAILED", node.outcomes(1, 1));
    }
  }
}
