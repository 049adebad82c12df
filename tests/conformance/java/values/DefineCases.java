package io.shardbus;

import static io.shardbus.Cases.contains;
import static io.shardbus.Cases.equal;
import static io.shardbus.Cases.refused;
import static io.shardbus.ScriptedNode.error;
import static io.shardbus.ScriptedNode.inBackground;
import static io.shardbus.ScriptedNode.options;
import static io.shardbus.ScriptedNode.result;

import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.msgpack.value.Value;

/** A defined type has the safe settings, and its worker reports a node's refusal. */
final class DefineCases {
  enum Stage { OPEN }

  record Line(int count) {}

  record Order(long amount, String note, Boolean gift, Float weight, Stage stage, byte[] data,
      BigDecimal price, Instant due, List<Line> lines) {}

  record Filter(String prefix) {}

  private static EntityType<long[]> counter(String name) {
    return EntityType.define(name, () -> new long[1]).shards(1)
        .state(Long.class, self -> self[0], (self, saved) -> self[0] = saved);
  }

  private static Map<String, Object> behaviour(UnaryOperator<EntityType<long[]>> change) {
    return change.apply(counter("t")).seal().behaviour();
  }

  public static void definedTypeIsDurableStrictAndLeavesMemory() {
    equal(1, behaviour(type -> type).get("persistence"));
    equal(2, behaviour(type -> type.events(Long.class, (self, one) -> {})).get("persistence"));
    equal(true, counter("t").seal().strictState);
    equal(300_000L, behaviour(type -> type).get("idle_timeout_ms"));
    equal(7L, behaviour(type -> type.idleTimeout(Duration.ofMillis(7))).get("idle_timeout_ms"));
    equal(null, behaviour(EntityType::neverIdle).get("idle_timeout_ms"));
    equal(null, behaviour(EntityType::remember).get("idle_timeout_ms"));
    equal(null, behaviour(EntityType::inMemory).get("idle_timeout_ms"));
    equal(null, behaviour(EntityType::inMemory).get("persistence"));
    refused("or call inMemory()", () -> EntityType.define("t", Object::new).seal());
  }

  private static Hosted orders() throws InterruptedException {
    return new Hosted(name -> counter(name)
        .handler("order", Order.class, (self, context, order) -> order.amount())
        .handler("add", Long.class, (self, context, amount) -> self[0] += amount)
        .reader("find", Filter.class, (self, context, filter) -> filter.toString())
        .reader("get", Void.class, (self, context, none) -> self[0]));
  }

  public static void definedTypeRefusesWhatWouldBeDroppedOrConverted() throws Exception {
    try (Hosted hosted = orders()) {
      for (Map.Entry<String, Object> wrong : List.<Map.Entry<String, Object>>of(
          Map.entry("note", 5), Map.entry("note", true), Map.entry("note", new byte[1]),
          Map.entry("gift", 1), Map.entry("gift", "true"), Map.entry("weight", "1.5"),
          Map.entry("stage", 0), Map.entry("stage", "0"), Map.entry("data", "text"),
          Map.entry("data", List.of(1)), Map.entry("price", 0.1), Map.entry("due", 5),
          Map.entry("lines", ""))) {
        String answer = hosted.ask("order", Map.of("amount", 1, wrong.getKey(), wrong.getValue()));
        contains("decode_failed", answer);
        contains(" at " + wrong.getKey() + ":", answer);
      }
      for (Object amount : List.of("five", "5", 5.5, true)) {
        contains(" at amount:", hosted.ask("order", Map.of("amount", amount)));
      }
      contains("no parameter \"nite\"", hosted.ask("order", Map.of("amount", 1, "nite", "")));
      contains(" at lines[0]: there is no parameter \"size\"; use [count]", hosted.ask(
          "order", Map.of("amount", 1, "lines", List.of(Map.of("count", 1, "size", 2)))));
      contains(" at amount: the parameter is missing", hosted.ask("order", null));
      contains("the payload is missing; send a Long", hosted.ask("add", null));
      contains("but got the key \"all\"", hosted.ask("get", Map.of("all", true)));
      contains("but got a payload", hosted.ask("get", 5));
    }
  }

  public static void definedTypeAcceptsEveryFormOfTheModel() throws Exception {
    try (Hosted hosted = orders()) {
      equal("1", hosted.ask("order", new Order(1, "", true, 0.1f, Stage.OPEN, new byte[1],
          BigDecimal.TEN, Instant.EPOCH, List.of(new Line(1)))));
      equal("2", hosted.ask("order",
          Map.of("amount", 2, "weight", 0.1, "due", "2027-03-01T19:30:00Z")));
      equal("Filter[prefix=null]", hosted.ask("find", null));
      equal("5", hosted.ask("add", 5));
      equal("5", hosted.ask("get", Map.of()));
      equal("5", hosted.recovered());
    }
  }

  public static void onlyDefinedTypesOfOneWorkerSendPortableKeys() throws Exception {
    EntityType.Handler<Object, Void> reply = (self, context, none) -> Map.of(1, 2);
    EntityType.Handler<Object, Void> relay = (self, context, none) ->
        context.entity("keys_old", "other").ask("show", Map.of(1, 2), Boolean.class);
    try (Worker worker = Worker.start(options(System.getProperty("shardbus.address")),
        EntityType.define("keys_new", Object::new).inMemory().shards(1)
            .handler("reply", Void.class, reply).handler("relay", Void.class, relay),
        EntityType.of("keys_old", Object::new).shards(1)
            .handler("reply", Void.class, reply).handler("relay", Void.class, relay)
            .handler("show", Value.class, (self, context, map) -> hasIntegerKey(map)))) {
      for (String name : List.of("keys_new", "keys_old")) {
        EntityRef entity = worker.entity(name, "");
        boolean portable = name.equals("keys_new");
        equal(portable, hasIntegerKey(result(entity.ask("reply", null, Value.class))));
        equal(portable, result(entity.ask("relay", null, Boolean.class)));
      }
    }
  }

  private static boolean hasIntegerKey(Value map) {
    return map.asMapValue().getKeyValueArray()[0].isIntegerValue();
  }

  private static byte[] ending(int kind, ErrorCode code) {
    return Wire.envelope(kind, Map.of("code", code.number(), "text", "it removes `total`"));
  }

  private static void expectRefusal(Worker worker) throws Exception {
    contains("config_mismatch: ", result(inBackground(() -> {
      try {
        worker.run();
        return "run has returned";
      } catch (ShardbusException e) {
        return e.getMessage();
      }
    })));
    contains("`total`", error(worker.entity("t", "").ask("get", null, Long.class)).getMessage());
    refused("`total`", () -> {
      worker.close();
      return "close has returned";
    });
  }

  public static void dismissalOfDefinedTypeEndsItsWorker() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      Worker worker = node.open(() -> Worker.start(options(node.address), counter("t")), 100);
      node.first.send(ending(Wire.NO_SESSION, ErrorCode.CONFIG_MISMATCH));
      expectRefusal(worker);
    }
  }

  public static void refusalOfDefinedTypeAfterReconnectingEndsItsWorker() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      final Worker worker = node.open(() -> Worker.start(options(node.address), counter("t")), 100);
      node.first.send(ending(Wire.NO_SESSION, ErrorCode.NO_SESSION));
      node.accept().send(ending(Wire.REJECT, ErrorCode.CONFIG_MISMATCH));
      expectRefusal(worker);
    }
  }

  public static void workerWithoutDefinedTypesStillReconnectsAfterRefusal() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      node.worker(100);
      node.first.send(ending(Wire.NO_SESSION, ErrorCode.CONFIG_MISMATCH));
      node.accept().send(ending(Wire.REJECT, ErrorCode.CONFIG_MISMATCH));
      node.accept().welcome(100).expectNothing();
    }
  }
}
