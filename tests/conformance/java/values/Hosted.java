package io.shardbus;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;

/** One durable type on a real node, and a witness that records what it is told. */
final class Hosted implements AutoCloseable {
  private static final Duration PATIENCE = Duration.ofSeconds(60);
  private static final AtomicInteger TYPES = new AtomicInteger();

  final Logged log = new Logged();
  private final String name = "hosted" + TYPES.incrementAndGet();
  private final BlockingQueue<String> told = new LinkedBlockingQueue<>();
  private final Worker worker;

  Hosted(Function<String, EntityType<?>> type) throws InterruptedException {
    this("shardbus.address", type);
  }

  Hosted(String node, Function<String, EntityType<?>> type) throws InterruptedException {
    worker = Worker.start(
        Options.of(System.getProperty(node)).timeout(PATIENCE).connectTimeout(PATIENCE),
        type.apply(name).durable().shards(1),
        EntityType.of(name + "_witness", Object::new).shards(1)
            .action("note", String.class, (self, context, text) -> told.add(text)));
  }

  static EntityRef witness(Context context) {
    return context.entity(context.type() + "_witness", "");
  }

  EntityRef entity() {
    return worker.entity(name, "a");
  }

  /** Completes with the reply, or with the error's message. */
  CompletableFuture<String> start(String id, String method, Object payload) {
    return worker.entity(name, id).ask(method, payload, Object.class)
        .handle((reply, error) -> error == null ? String.valueOf(reply) : error.getMessage());
  }

  String ask(String method, Object payload) {
    return start("a", method, payload).join();
  }

  void tell(String method, Object payload) {
    worker.entity(name, "a").tell(method, payload);
  }

  /** Returns the reply to "get" of an object that is built from the store. */
  String recovered() {
    ask("$passivate", null);
    return ask("get", null);
  }

  List<Object> views() throws InterruptedException {
    try (Client client = ReleasedCases.connect()) {
      return client.query(ViewQuery.of(name), Object.class).map(ViewRow::view).toList();
    }
  }

  String nextTold() throws InterruptedException {
    return told.poll(PATIENCE.toSeconds(), TimeUnit.SECONDS);
  }

  @Override
  public void close() {
    log.close();
    worker.close(PATIENCE);
  }
}
