package io.shardbus;

import static io.shardbus.Cases.contains;
import static io.shardbus.Cases.equal;
import static io.shardbus.Cases.refused;
import static io.shardbus.ScriptedNode.error;
import static io.shardbus.ScriptedNode.result;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicReference;

/** Subscribers on a real node. */
final class SubscriptionCases {
  sealed interface Event {}

  record Paid(int amount) implements Event {}

  record Frozen() implements Event {}

  static final class Statement {
    String lines = "";
  }

  private static Options options() {
    return ScriptedNode.options(System.getProperty("shardbus.address"));
  }

  private static Worker payers(String name) throws InterruptedException {
    return Worker.start(options(), EntityType.define(name, Object::new).shards(2)
        .events(Event.class, (self, event) -> {})
        .action("pay", Integer.class,
            (self, context, amount) -> context.emit(amount == 0 ? new Frozen() : new Paid(amount)))
        .action("erase", Void.class, (self, context, none) -> context.erase()));
  }

  private static EntityType<Statement> withLines(EntityType<Statement> type) {
    return type.durable().shards(2)
        .state(String.class, self -> self.lines, (self, lines) -> self.lines = lines)
        .reader("get", Void.class, (self, context, none) -> self.lines);
  }

  private static void pay(EntityRef payer, int... amounts) throws Exception {
    for (int amount : amounts) {
      result(payer.ask("pay", amount, Void.class));
    }
  }

  private static void awaitLines(EntityRef statement, String expected) throws Exception {
    try (var watch = statement.watch("get", null, String.class)) {
      String lines = "";
      while (lines.length() < expected.length()) {
        lines = result(watch.next());
      }
      equal(expected, lines);
    }
  }

  public static void subscriberCatchesUpAndGetsNewEventsAndNotices() throws Exception {
    var last = new AtomicReference<SubscribedEvent<Event>>();
    var type = withLines(EntityType.define("statement", Statement::new))
        .subscribe(Subscription.of("payer"), Event.class, (self, context, item) -> {
          last.set(item);
          self.lines += ((Paid) item.event()).amount() + " ";
        })
        .onNotice("payer",
            (self, context, notice) -> self.lines += notice.kind() + " " + notice.source());
    try (Worker payers = payers("payer")) {
      EntityRef ann = payers.entity("payer", "ann");
      pay(ann, 1, 2);
      try (Worker worker = Worker.start(options(), type)) {
        EntityRef statement = worker.entity("statement", "ann");
        awaitLines(statement, "1 2 ");
        pay(ann, 3);
        awaitLines(statement, "1 2 3 ");
        var item = last.get();
        equal("payer/ann", item.source().toString());
        equal(result(ann.history(HistoryQuery.after(2), Event.class)), List.of(new CommittedEvent<>(
            item.revision(), item.event(), item.cursor(), item.time(), item.version())));
        result(ann.ask("erase", null, Void.class));
        awaitLines(statement, "1 2 3 ERASED payer/ann");
        for (String method : List.of("on_payer_event", "on_payer_notice")) {
          equal(ErrorCode.INVALID_ARGUMENT, error(statement.ask(method, 5, Void.class)).code());
        }
      }
    }
  }

  public static void subscriberThatFailsHoldsUpOnlyThatSource() throws Exception {
    Map<Integer, Exception> failures = new ConcurrentHashMap<>(
        Map.of(13, new IllegalStateException("unlucky"), 14, new RejectedException("unlucky")));
    Semaphore rejected = new Semaphore(0);
    var type = withLines(EntityType.of("picky", Statement::new))
        .subscribe(Subscription.of("debtor").to("all"), Paid.class, (self, context, item) -> {
          self.lines += item.event().amount() + " ";
          Exception failure = failures.get(item.event().amount());
          if (failure != null) {
            rejected.release(failure instanceof RejectedException ? 1 : 0);
            throw failure;
          }
        });
    try (Worker payers = payers("debtor");
        Worker worker = Worker.start(options(), type)) {
      pay(payers.entity("debtor", "fails"), 1, 13, 2);
      pay(payers.entity("debtor", "unknown"), 0, 4);
      pay(payers.entity("debtor", "rejects"), 14, 3);
      EntityRef all = worker.entity("picky", "all");
      awaitLines(all, "1 ");
      rejected.acquire();
      pay(payers.entity("debtor", "works"), 5);
      awaitLines(all, "1 5 ");
      failures.remove(13);
      awaitLines(all, "1 5 13 2 ");
      failures.remove(14);
      awaitLines(all, "1 5 13 2 14 3 ");
    }
  }

  private static EntityType<Statement> older(Subscription subscription) {
    return withLines(EntityType.of("t", Statement::new))
        .subscribe(subscription, Object.class, (self, context, item) -> {});
  }

  public static void subscriptionIsDescribedOrRefused() {
    Subscription plain = Subscription.of("a");
    contains("{\"a\":{\"after\":\"now\",\"buckets\":4,\"method\":\"on_a_event\"}}",
        EntityType.describe(older(plain.after("now").buckets(4))));
    refused("source type", () -> Subscription.of(""));
    refused("after \"5\"", () -> plain.after("5"));
    refused("buckets", () -> plain.buckets(0));
    refused("remove one", () -> plain.to("x").buckets(2));
    refused("make it durable", () -> EntityType.describe(older(plain).inMemory()));
    refused("already subscribes",
        () -> older(plain).subscribe(plain, Paid.class, (self, context, item) -> {}));
    refused("onNotice for b", () -> older(plain).onNotice("b", (self, context, notice) -> {}));
  }

  private static ErrorCode refusalOf(String address, EntityType<?> type) throws Exception {
    try {
      Worker.start(ScriptedNode.options(address), type).close();
      return null;
    } catch (ShardbusException e) {
      return e.code();
    }
  }

  public static void subscriptionIsNotDroppedForItsSizeOrByAnOlderNode() throws Exception {
    var large = older(Subscription.of("a"));
    for (int index = 0; index < 500; index++) {
      large.action("m".repeat(120) + index, Void.class, (self, context, none) -> {});
    }
    try (ScriptedNode node = new ScriptedNode()) {
      equal(ErrorCode.TOO_LARGE, refusalOf(node.address, large));
      var refusal =
          ScriptedNode.inBackground(() -> refusalOf(node.address, older(Subscription.of("a"))));
      node.accept().welcome(100, "enqueue");
      equal(ErrorCode.VERSION_MISMATCH, result(refusal));
    }
  }
}
