package io.shardbus;

import static io.shardbus.Cases.equal;

import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.regex.Pattern;
import java.util.stream.Gatherers;
import org.msgpack.value.Value;

/** A handler's code shows whether it may leave work running. */
final class CodeScanCases {
  private static final Queue<Runnable> JOBS = new ConcurrentLinkedQueue<>();
  private static Shop latest;

  interface Service {
    void later(Runnable work);

    long price(String item);

    void fill(List<Object> items);

    CompletableFuture<?> race(Runnable work);
  }

  static class Base {
    ExecutorService pool;

    Object inherited(Context context, Void none) {
      return pool.submit(() -> 1);
    }
  }

  static final class Shop extends Base {
    final List<Object> items = new ArrayList<>();
    Service service;
    Queue<Object> jobs;
    Runnable starter;
    ArrayList<Object> log;

    CompletableFuture<?> line(Context context, Void none) {
      return context.entity("stock", "").ask("take", 1, Value.class).thenAccept(items::add);
    }
  }

  private static void expect(boolean leavesWork, EntityType<Shop> type) {
    try (Logged log = new Logged()) {
      Definition<Shop> definition = type.seal();
      Audit audit = new Audit(definition);
      equal(List.of(), definition.methods.keySet().stream().filter(name -> leavesWork
          != audit.of(name).mayLeaveWork(audit.construction.leavesWork)).toList());
      log.expect(0, "cannot read");
    }
  }

  public static void workThatMayOutliveItsHandlerIsFound() {
    expect(true, EntityType.of("shop", Shop::new)
        .action("thread", Void.class, (self, context, none) -> new Thread(() -> {}).start())
        .action("executor", Void.class, (self, context, none) -> self.pool.execute(() -> {}))
        .action("service", Void.class, (self, context, none) -> self.service.later(() -> {}))
        .action("parallel", Void.class, (self, context, none) -> self.items.parallelStream())
        .action("gatherer", Void.class, (self, context, none) -> List.of(1, 2).stream()
            .gather(Gatherers.mapConcurrent(2, self.items::add)).iterator().next())
        .action("dropped", Void.class, Shop::line)
        .handler("no stage", Void.class, (self, context, none) -> self.inherited(context, none))
        .handler("race", Void.class, (self, context, none) ->
            CompletableFuture.anyOf(self.line(context, none), self.line(context, none)))
        .action("each", Void.class, (self, context, none) -> self.items.stream()
            .map(item -> self.line(context, none)).toList().forEach(CompletableFuture::join)));
  }

  public static void plainAndAwaitingHandlersLeaveNoWork() {
    expect(false, EntityType.of("shop", Shop::new)
        .action("stream", Void.class, (self, context, none) -> self.items.removeIf("a"::equals))
        .handler("service", String.class, (self, context, item) -> self.service.price(item + 1))
        .action("print", Void.class, (self, context, none) -> IO.println(self.items))
        .handler("returned", Void.class, Shop::line)
        .handler("composed", Void.class, (self, context, none) ->
            self.line(context, none).thenCompose(first -> self.line(context, none)))
        .action("joined", Void.class, (self, context, none) -> self.pool.submit(() -> 1).get()));
  }

  public static void largeClassWithSwitchesIsRead() {
    equal(Pattern.class.getDeclaredMethods().length, (int) ClassFile.of(Pattern.class).methods
        .keySet().stream().filter(name -> !name.startsWith("<")).count());
  }

  public static void whateverIsNotKnownToBeHarmlessCountsAsWork() {
    List<Object> captured = new ArrayList<>();
    expect(true, EntityType.of("shop", Shop::new)
        .action("queue", Void.class, (self, context, none) -> JOBS.add(self.items::clear))
        .action("static", Void.class, (self, context, none) -> latest = self)
        .action("captured", Void.class, (self, context, none) -> captured.add(self))
        .action("argument", Void.class, (self, context, none) -> self.service.fill(self.items))
        .handler("awaited", Void.class, (self, context, none) -> self.service.race(() -> {}))
        .action("reflection", Void.class,
            (self, context, none) -> Shop.class.getMethod("start").invoke(self))
        .action("other join", Void.class, (self, context, none) -> {
          CompletableFuture<?> other = CompletableFuture.completedFuture(1);
          List.of(self.line(context, none), other.join());
        }));
  }

  public static void workThatTheFactoryHasPreparedIsFound() {
    expect(true, EntityType.of("shop", () -> {
      Shop shop = new Shop();
      shop.starter = () -> new Thread(shop.items::clear).start();
      shop.log = new ArrayList<>() {
        @Override
        public void trimToSize() {
          shop.pool.execute(this::clear);
        }
      };
      return shop;
    }).action("function", Void.class, (self, context, none) -> self.starter.run())
        .action("override", Void.class, (self, context, none) -> self.log.trimToSize())
        .action("polled", Void.class, (self, context, none) -> self.jobs.add("job")));
  }
}
