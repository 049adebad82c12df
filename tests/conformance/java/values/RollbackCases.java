package io.shardbus;

import static io.shardbus.Cases.contains;
import static io.shardbus.Cases.equal;
import static io.shardbus.ScriptedNode.PATIENCE;
import static io.shardbus.ScriptedNode.result;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** Two releases of a defined type replace each other on a real node, and nothing is lost. */
final class RollbackCases {
  private static final int PRICES = 5000;

  /** The classes of the first release. */
  static final class First {
    record Owner(String name) {}

    record Line(String item) {}

    record Add(long amount) {}

    sealed interface Event {}

    record Added(long amount) implements Event {}

    static final class Cart {
      private long total;
      private Owner owner = new Owner("ann");
      private final List<Line> lines = new ArrayList<>();
      private final Map<Integer, Long> prices = new HashMap<>();
    }
  }

  /** The second release only adds. */
  static final class Second {
    record Owner(String name, String mail) {}

    record Line(String item, int discount) {}

    record Add(long amount, Optional<Long> bonus) {}

    sealed interface Event {}

    record Added(long amount) implements Event {}

    record Doubled() implements Event {}

    static final class Cart {
      private long total;
      private long limit = 100;
      private Owner owner = new Owner("ann", "none");
      private final List<Line> lines = new ArrayList<>();
      private final Map<Integer, Long> prices = new HashMap<>();
    }
  }

  @SuppressWarnings("unchecked")
  private static <S> EntityType<AtomicReference<S>> define(String name, Supplier<S> initial) {
    return EntityType.define(name, () -> new AtomicReference<>(initial.get())).shards(1)
        .state((Class<S>) initial.get().getClass(), AtomicReference::get, AtomicReference::set);
  }

  private static Worker deploy(EntityType<?> type) throws InterruptedException {
    return Worker.start(ScriptedNode.options(System.getProperty("shardbus.address")), type);
  }

  private static String ask(Caller caller, String type, String method, Object payload)
      throws Exception {
    return String.valueOf(result(caller.entity(type, "a").ask(method, payload, Object.class)));
  }

  private static JsonNode admin(Caller caller, String method, Map<String, Object> request)
      throws Exception {
    return result(caller.entity("$node", "").ask(method, request, JsonNode.class));
  }

  /** The node announces no such event, so this repeats the question until it has the answer. */
  private static void awaitReleases(Caller caller, String type, Predicate<JsonNode> holds)
      throws Exception {
    long deadline = Clock.now() + PATIENCE.toMillis();
    JsonNode releases;
    do {
      releases = admin(caller, "releases", Map.of("type", type)).at("/types/0");
    } while (!holds.test(releases) && Clock.now() < deadline);
    if (!holds.test(releases)) {
      throw new AssertionError("the releases are still " + releases);
    }
  }

  private static void awaitWaiting(Caller caller, String type, String need) throws Exception {
    awaitReleases(caller, type, releases -> releases.get("waiting").toString().contains(need));
  }

  private static EntityType<?> firstCart(String name) {
    return define(name, First.Cart::new).action("add", Long.class, (self, context, amount) -> {
      First.Cart cart = self.get();
      cart.total += amount;
      cart.owner = new First.Owner(cart.owner.name() + "+");
      cart.lines.add(new First.Line("old"));
      IntStream.range(0, PRICES).forEach(key -> cart.prices.merge(key, amount, Long::sum));
    });
  }

  private static EntityType<?> secondCart(String name) {
    return define(name, Second.Cart::new)
        .action("add", Long.class, (self, context, amount) -> self.get().total += amount)
        .action("extend", Integer.class, (self, context, discount) -> {
          self.get().limit = 7;
          self.get().owner = new Second.Owner(self.get().owner.name(), "a@b");
          self.get().lines.add(new Second.Line("new", discount));
        }).reader("get", Void.class, (self, context, none) -> {
          Second.Cart cart = self.get();
          return List.of(cart.total, cart.limit, cart.owner, cart.lines,
              cart.prices.values().stream().mapToLong(price -> price).sum());
        });
  }

  public static void addedFieldsSurviveRollbackAndRollout() throws Exception {
    try (Worker first = deploy(firstCart("fields"))) {
      ask(first, "fields", "add", 1);
    }
    try (Worker second = deploy(secondCart("fields"))) {
      equal("[1, 100, {name=ann+, mail=none}, [{item=old, discount=0}], 5000]",
          ask(second, "fields", "get", null));
      ask(second, "fields", "extend", 0);
    }
    try (Worker first = deploy(firstCart("fields"))) {
      ask(first, "fields", "add", 2);
      ask(first, "fields", "$passivate", null);
      ask(first, "fields", "add", 3);
    }
    try (Worker second = deploy(secondCart("fields"))) {
      equal("[6, 7, {name=ann+++, mail=a@b}, [{item=old, discount=0}, {item=new, discount=0}, "
          + "{item=old, discount=0}, {item=old, discount=0}], 30000]",
          ask(second, "fields", "get", null));
    }
  }

  public static void entityThatHasSetFieldOfListItemWaitsForItsRelease() throws Exception {
    try (Worker first = deploy(firstCart("items"))) {
      ask(first, "items", "add", 1);
    }
    try (Worker second = deploy(secondCart("items"))) {
      ask(second, "items", "extend", 15);
    }
    try (Worker first = deploy(firstCart("items"))) {
      final var held = first.entity("items", "a").ask("add", 2, Void.class);
      awaitWaiting(first, "items", "lines[].discount");
      try (Worker second = deploy(secondCart("items"))) {
        result(held);
        equal("[3, 7, {name=ann+, mail=a@b}, [{item=old, discount=0}, {item=new, discount=15}], "
            + "5000]", ask(second, "items", "get", null));
      }
    }
  }

  public static void storedMessagesWithAddedParameterAreAllDelivered() throws Exception {
    BlockingQueue<String> handled = new LinkedBlockingQueue<>();
    EntityType<?> older = define("stored", () -> 0L)
        .action("add", First.Add.class, (self, context, add) -> handled.add("old " + add.amount()));
    EntityType<?> newer = define("stored", () -> 0L)
        .action("add", Second.Add.class, (self, context, add) ->
            handled.add("new " + (add.amount() + add.bonus().orElse(0L))))
        .action("remind", Second.Add.class, (self, context, add) ->
            context.setPeriodicReminder("r", Duration.ofSeconds(1), "add", add));
    try (Worker first = deploy(older)) {
      result(first.entity("stored", "a").enqueue("add", new First.Add(1)));
      equal("old 1", next(handled));
    }
    try (Worker second = deploy(newer)) {
      result(second.entity("stored", "plain").ask("remind", add(2, null), Void.class));
      result(second.entity("stored", "bonus").ask("remind", add(3, 10L), Void.class));
    }
    handled.clear();
    try (Worker first = deploy(older)) {
      result(first.entity("stored", "a").enqueue("add", add(4, null)));
      result(first.entity("stored", "b").enqueue("add", add(5, 10L)));
      awaitAll(handled, List.of("old 2", "old 4"), List.of());
      awaitReleases(first, "stored", releases -> releases.at("/waiting/0/entities").asInt() == 2);
      awaitWaiting(first, "stored", "bonus");
    }
    try (Worker second = deploy(newer)) {
      awaitAll(handled, List.of("new 13", "new 15"), List.of("old 2", "new 2"));
      equal(0, admin(second, "releases", Map.of("type", "stored")).at("/types/0/waiting").size());
    }
  }

  private static Second.Add add(long amount, Long bonus) {
    return new Second.Add(amount, Optional.ofNullable(bonus));
  }

  private static String next(BlockingQueue<String> handled) throws InterruptedException {
    return String.valueOf(handled.poll(PATIENCE.toSeconds(), TimeUnit.SECONDS));
  }

  private static void awaitAll(BlockingQueue<String> handled, List<String> wanted,
      List<String> periodic) throws InterruptedException {
    long deadline = Clock.now() + PATIENCE.toMillis();
    for (List<String> missing = new ArrayList<>(wanted); !missing.isEmpty(); ) {
      String one = next(handled);
      if (Clock.now() > deadline || !wanted.contains(one) && !periodic.contains(one)) {
        throw new AssertionError("expected " + missing + ", but got " + one);
      }
      missing.remove(one);
    }
  }

  private static EntityType<?> firstLedger() {
    return define("ledger", () -> 0L)
        .events(First.Event.class,
            (self, event) -> self.set(self.get() + ((First.Added) event).amount()))
        .handler("add", Long.class, (self, context, amount) -> {
          context.emit(new First.Added(amount));
          return self.get();
        });
  }

  private static EntityType<?> secondLedger() {
    return define("ledger", () -> 0L)
        .events(Second.Event.class, (self, event) -> self.set(
            self.get() + (event instanceof Second.Added added ? added.amount() : self.get())))
        .action("double", Void.class, (self, context, none) -> context.emit(new Second.Doubled()))
        .handler("add", Long.class, (self, context, amount) -> {
          context.emit(new Second.Added(amount));
          return self.get();
        });
  }

  public static void onlyEntityWithAddedKindOfEventWaitsDuringRollback() throws Exception {
    try (Worker first = deploy(firstLedger())) {
      ask(first, "ledger", "add", 5);
    }
    try (Worker second = deploy(secondLedger())) {
      ask(second, "ledger", "double", null);
      result(second.entity("ledger", "b").ask("add", 1, Long.class));
    }
    try (Worker first = deploy(firstLedger())) {
      final var held = first.entity("ledger", "a").ask("add", 1, Long.class);
      equal(3L, result(first.entity("ledger", "b").ask("add", 2, Long.class)));
      awaitWaiting(first, "ledger", "Doubled");
      try (Worker second = deploy(secondLedger())) {
        equal(11L, result(held));
        equal("12", ask(second, "ledger", "add", 1));
      }
    }
  }

  public static void renamedFieldIsRefusedAtAttachUnlessTheVersionRises() throws Exception {
    record Before(long total) {}

    record After(long sum) {}

    try (Worker first = deploy(define("renamed", () -> new Before(0))
        .action("set", Long.class, (self, context, total) -> self.set(new Before(total))))) {
      ask(first, "renamed", "set", 5);
    }
    try (Worker second = deploy(define("renamed", () -> new After(0)))) {
      throw new AssertionError("expected a refusal, but got " + second);
    } catch (ShardbusException e) {
      equal(ErrorCode.CONFIG_MISMATCH, e.code());
      contains("`total`", e.text());
    }
    try (Worker third = deploy(define("renamed", () -> new After(0)).version(2)
        .upgradeState((version, old) -> new After(old.get("total").asLong()))
        .reader("get", Void.class, (self, context, none) -> self.get().sum()))) {
      equal("5", ask(third, "renamed", "get", null));
    }
  }

  public static void describedJsonIsTheReleaseThatTheWorkerAttaches() throws Exception {
    record Rated(double score, boolean shown, List<Rated> replies) {}

    Supplier<EntityType<?>> type = () -> define("described", Second.Cart::new).version(3)
        .events(Second.Event.class, (self, event) -> {}).coalesce("get")
        .view(Second.Owner.class, self -> self.get().owner).onDeadLetter((self, context, one) -> {})
        .action("rate", Rated.class, (self, context, rated) -> {})
        .reader("get", Void.class, Long.class, (self, context, none) -> self.get().total);
    Map<?, ?> all = new ObjectMapper().readValue(EntityType.describe(type.get()), Map.class);
    try (Worker worker = deploy(type.get())) {
      equal("0", ask(worker, "described", "get", null));
      JsonNode attached = admin(worker, "describe", Map.of("type", "described"));
      JsonNode checked = admin(worker, "check_release", Map.of(
          "type", "described", "description", new Packer().add(all.get("described")).toBytes()));
      equal(attached.get("release"), checked.get("release"));
      equal(1, checked.get("number").asInt());
      contains("mail", attached.get("view").asText());
    }
  }
}
