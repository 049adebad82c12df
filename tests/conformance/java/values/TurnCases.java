package io.shardbus;

import static io.shardbus.Cases.contains;
import static io.shardbus.Cases.equal;

import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** A handler is committed whole or not at all, whatever its background work does. */
final class TurnCases {
  private static final int BEYOND_THE_SAMPLE = 20;

  record Balance(long total, String padding) {}

  static final class Account {
    long total;
    String padding = "";
  }

  /** Background work that waits until the test runs it. */
  private static final class Task {
    private final CompletableFuture<Void> gate = new CompletableFuture<>();
    private volatile CompletableFuture<?> ended;

    void start(Runnable work) {
      ended = gate.thenRunAsync(work).exceptionally(refused -> null);
    }

    void run() {
      gate.complete(null);
      ended.join();
    }
  }

  private static EntityType<Account> accounts(String name, boolean events) {
    EntityType<Account> type = EntityType.of(name, Account::new)
        .state(Balance.class, self -> new Balance(self.total, self.padding), (self, saved) -> {
          self.total = saved.total();
          self.padding = saved.padding();
        })
        .view(self -> Map.of("total", self.total))
        .reader("get", Void.class, (self, context, none) -> self.total)
        .action("note", String.class,
            (self, context, text) -> Hosted.witness(context).tell("note", text))
        .handler("add", long.class, (self, context, amount) -> add(self, context, amount, events));
    return events ? type.events(Long.class, (self, n) -> self.total += n).snapshotEvery(2) : type;
  }

  private static long add(Account self, Context context, long amount, boolean events) {
    if (events) {
      context.emit(amount);
    } else {
      self.total += amount;
    }
    return self.total;
  }

  private static Object reject() {
    throw new RejectedException("sold_out", null);
  }

  private static void changeAndTell(Account self, Context context) {
    self.total += 100;
    Hosted.witness(context).tell("note", "stray");
  }

  public static void workOfRejectedTurnIsNeitherStoredNorSent() throws Exception {
    for (boolean events : List.of(false, true)) {
      Task task = new Task();
      EntityType.Handler<Account, Void> order = (self, context, none) -> {
        task.start(() -> changeAndTell(self, context));
        return reject();
      };
      try (Hosted host = new Hosted(name -> accounts(name, events)
          .handler("order", Void.class, order).reader("quote", Void.class, order)
          .action("meanwhile", Void.class, (self, context, none) -> task.run()))) {
        host.ask("add", 1);
        contains("sold_out", host.ask("order", null));
        contains("sold_out", host.ask("quote", null));
        host.ask("meanwhile", null);
        equal("2", host.ask("add", 1));
        host.ask("note", "last");
        equal(List.of("last", "2"), List.of(host.nextTold(), host.recovered()));
      }
    }
  }

  public static void contextOfRejectedTurnServesOnlyLaterHandlers() throws Exception {
    EntityRef[] kept = new EntityRef[1];
    try (Hosted host = new Hosted(name -> accounts(name, false)
        .action("use", Void.class, (self, context, none) -> kept[0].tell("note", "handler"))
        .action("order", Void.class, (self, context, none) -> {
          kept[0] = Hosted.witness(context);
          reject();
        }))) {
      host.ask("add", 1);
      host.ask("order", null);
      Cases.refused("rolled back", () -> Threads.result(kept[0].ask("note", "x", Void.class)));
      host.ask("use", null);
      equal("handler", host.nextTold());
    }
  }

  public static void lateChangeIsUndoneAlsoIfTheHandlerOnlyPublishedItsObject() throws Exception {
    Account[] published = new Account[1];
    try (Hosted host = new Hosted(name -> accounts(name, false)
        .action("order", Void.class, (self, context, none) -> {
          published[0] = self;
          reject();
        }))) {
      host.ask("add", 1);
      host.ask("order", null);
      published[0].total += 100;
      equal("2", host.ask("add", 1));
    }
  }

  public static void rejectionBeforeAnyChangeKeepsTheObject() throws Exception {
    for (boolean events : List.of(false, true)) {
      AtomicInteger activations = new AtomicInteger();
      try (Hosted host = new Hosted(name -> accounts(name, events)
          .onActivate((self, context) -> activations.incrementAndGet())
          .handler("chained", Void.class, (self, context, none) -> Hosted.witness(context)
              .ask("note", "", Void.class).thenApply(reply -> self).thenApply(reply -> reject()))
          .handler("joined", Void.class,
              (self, context, none) -> CompletableFuture.supplyAsync(TurnCases::reject).join())
          .handler("order", long.class, (self, context, amount) ->
              amount < 0 ? reject() : add(self, context, amount, events)))) {
        for (int i = 0; i <= BEYOND_THE_SAMPLE; i++) {
          host.ask("order", 1);
        }
        for (String method : List.of("order", "chained", "joined")) {
          contains("sold_out", host.ask(method, -1));
        }
        equal(List.of("21", 1), List.of(host.ask("get", null), activations.get()));
      }
    }
  }

  public static void changeOutsideApplyIsUndoneByRejection() throws Exception {
    for (boolean hasState : List.of(true, false)) {
      AtomicInteger activations = new AtomicInteger();
      try (Hosted host = new Hosted(name -> (hasState ? accounts(name, true)
          : EntityType.of(name, Account::new).events(Long.class, (self, n) -> self.total += n))
          .onActivate((self, context) -> activations.incrementAndGet())
          .handler("pay", long.class, (self, context, amount) -> {
            self.total += Math.min(amount, 0);
            return amount <= 0 ? reject() : add(self, context, amount, true);
          }))) {
        for (int i = 0; i < BEYOND_THE_SAMPLE; i++) {
          host.ask("pay", 1);
        }
        host.ask("pay", 0);
        host.ask("pay", -100);
        equal(List.of("21", 2), List.of(host.ask("pay", 1), activations.get()));
      }
    }
  }

  public static void backgroundChangeIsCommittedBeforeAnythingShowsIt() throws Exception {
    for (String shownBy : List.of("get", "order", "tell", "ask")) {
      Task task = new Task();
      try (Hosted host = new Hosted(name -> accounts(name, false)
          .action("order", Void.class, (self, context, none) -> reject())
          .action("begin", Void.class, (self, context, none) -> {
            self.padding = "x".repeat(10_000);
            task.start(() -> {
              self.total += 100;
              if (shownBy.equals("tell")) {
                Hosted.witness(context).tell("note", "changed");
              } else if (shownBy.equals("ask")) {
                Hosted.witness(context).ask("note", "changed", Void.class).join();
              }
            });
          }))) {
        host.ask("begin", null);
        for (int i = 0; i < BEYOND_THE_SAMPLE; i++) {
          host.ask("get", null);
        }
        task.run();
        switch (shownBy) {
          case "get" -> equal("100", host.ask("get", null));
          case "order" -> contains("sold_out", host.ask("order", null));
          default -> equal("changed", host.nextTold());
        }
        equal(List.of(Map.of("total", 100)), host.views());
        equal("100", host.recovered());
      }
    }
  }

  public static void backgroundChangeOfEventsEntityIsUndone() throws Exception {
    for (String during : List.of("nothing", "write", "read")) {
      Task task = new Task();
      try (Hosted host = new Hosted(name -> accounts(name, true)
          .action("begin", Void.class,
              (self, context, none) -> task.start(() -> self.total += 100))
          .reader("read", Void.class, (self, context, none) -> {
            task.run();
            return self.total;
          })
          .action("write", Void.class, (self, context, none) -> {
            context.emit(1L);
            task.run();
            context.emit(-1L);
          }))) {
        host.ask("add", 1);
        host.ask("begin", null);
        switch (during) {
          case "read" -> equal("1", host.ask("read", null));
          case "write" -> equal("null", host.ask("write", null));
          default -> task.run();
        }
        equal(List.of(Map.of("total", 1)), host.views());
        equal(List.of("1", "1"), List.of(host.ask("get", null), host.recovered()));
      }
    }
  }

  public static void largeStateIsNotPackedForEachReadOrEvent() throws Exception {
    AtomicInteger saves = new AtomicInteger();
    try (Hosted host = new Hosted(name -> accounts(name, true).snapshotEvery(1000)
        .state(Balance.class, self -> {
          saves.incrementAndGet();
          return new Balance(self.total, "x".repeat(10_000));
        }, (self, saved) -> self.total = saved.total()))) {
      for (int i = 0; i < 2 * BEYOND_THE_SAMPLE; i++) {
        if (i == BEYOND_THE_SAMPLE) {
          saves.set(0);
        }
        equal(host.ask("add", 1), host.ask("get", null));
      }
      equal(0, saves.get());
    }
  }

  public static void stateThatIsStampedOnEachSaveStillServes() throws Exception {
    AtomicInteger activations = new AtomicInteger();
    try (Hosted host = new Hosted(name -> accounts(name, true)
        .onActivate((self, context) -> activations.incrementAndGet())
        .state(Balance.class, self -> new Balance(self.total, UUID.randomUUID().toString()),
            (self, saved) -> self.total = saved.total()))) {
      equal(List.of("1", "2", "2", 1), List.of(
          host.ask("add", 1), host.ask("add", 1), host.ask("get", null), activations.get()));
    }
  }

  private static EntityType<Account> careless(String name, boolean events) {
    return accounts(name, events)
        .reader("peek", Void.class, (self, context, none) -> ++self.total)
        .handler("bump", Void.class, (self, context, none) -> {
          self.total++;
          return add(self, context, 1, events);
        });
  }

  public static void misplacedWriteIsLoggedOnceInProduction() throws Exception {
    for (String method : List.of("peek", "bump")) {
      try (Hosted host = new Hosted(name -> careless(name, method.equals("bump")))) {
        equal(method.equals("bump") ? "2" : "1", host.ask(method, null));
        host.ask(method, null);
        host.log.expect(1, method + " changed state.total");
      }
    }
  }

  public static void misplacedWriteFailsOnTestingNode() throws Exception {
    for (String method : List.of("peek", "bump")) {
      try (Hosted host =
          new Hosted("shardbus.testing", name -> careless(name, method.equals("bump")))) {
        for (int i = 0; i < BEYOND_THE_SAMPLE; i++) {
          contains(method + " changed state.total", host.ask(method, null));
        }
        equal("1", host.ask("add", 1));
      }
    }
  }

  public static void applyThatIsNotDeterministicFailsOnTestingNode() throws Exception {
    try (Hosted host = new Hosted("shardbus.testing", name -> accounts(name, true)
        .events(Long.class, (self, amount) -> self.padding = UUID.randomUUID().toString()))) {
      contains("add, state.padding", host.ask("add", 1));
    }
  }

  public static void emitAfterEraseFailsTheHandler() throws Exception {
    try (Hosted host = new Hosted(name -> accounts(name, true)
        .action("reset", Void.class, (self, context, none) -> {
          context.erase();
          context.emit(5L);
        }))) {
      host.ask("add", 1);
      contains("after erase", host.ask("reset", null));
      equal("1", host.recovered());
    }
  }

  public static void workThatTellHandlerOnlyReturnsIsLogged() throws Exception {
    List<Object> lazy = List.of((Callable<?>) () -> 1, (Supplier<?>) () -> 1, Stream.of(1));
    try (Hosted host = new Hosted(name -> accounts(name, false)
        .handler("lazy", int.class, (self, context, index) -> lazy.get(index)))) {
      for (int index = 0; index < lazy.size(); index++) {
        host.tell("lazy", index);
      }
      host.ask("add", 1);
      host.log.expect(lazy.size(), "lazy returned");
    }
  }

  public static void controlCharactersOfIdsAreEscapedInTheLog() throws Exception {
    try (Hosted host = new Hosted(name -> accounts(name, false)
        .action("fail", Void.class, (self, context, none) -> Long.parseLong(context.id())))) {
      host.start(Character.toString(0x9b), "fail", null).join();
      host.log.expect(1, "\\xc2\\x9b");
      host.log.expect(0, Character.toString(0x9b));
    }
  }

  public static void changeToLargePublishedStateIsCommittedBeforeReadShowsIt() throws Exception {
    Account[] published = new Account[1];
    try (Hosted host = new Hosted(name -> accounts(name, false)
        .action("publish", Void.class, (self, context, none) -> {
          self.padding = "x".repeat(10_000);
          published[0] = self;
        }))) {
      host.ask("publish", null);
      for (int i = 0; i < BEYOND_THE_SAMPLE; i++) {
        host.ask("get", null);
      }
      published[0].total += 100;
      equal("100", host.ask("get", null));
      equal(List.of(Map.of("total", 100)), host.views());
    }
  }

  private static void expectNothingStoredAfterTell(String method) throws Exception {
    try (Hosted host = new Hosted(name -> accounts(name, false)
        .onActivate((self, context) -> self.total += 7)
        .action("order", Void.class, (self, context, none) -> reject()))) {
      host.tell(method, "no number");
      equal(List.of("7", List.of()), List.of(host.ask("get", null), host.views()));
      equal("8", host.ask("add", 1));
      host.tell(method, "no number");
      equal("8", host.ask("get", null)); // once it is stored, the hook need not run again
    }
  }

  public static void rejectedTellDoesNotCreateItsEntity() throws Exception {
    expectNothingStoredAfterTell("order");
  }

  public static void tellThatCannotRunDoesNotCreateItsEntity() throws Exception {
    expectNothingStoredAfterTell("add");
    expectNothingStoredAfterTell("unknown");
  }
}
