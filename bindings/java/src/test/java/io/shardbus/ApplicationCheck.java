package io.shardbus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Uses the package as an application does. Needs the property shardbus.daemon. */
@Timeout(180)
class ApplicationCheck {
  record State(long total, byte[] blob) {}

  record Hop(String to, int depth) {}

  /** Jackson can write it, but has no way to construct it. */
  static final class Unreadable {
    final long total;

    Unreadable(long total, int bonus) {
      this.total = total + bonus;
    }
  }

  private static final class Box {
    private long total;
    private byte[] blob = new byte[0];
    private EntityRef audit;
  }

  private final Deque<AutoCloseable> resources = new ArrayDeque<>();
  private final Semaphore entered = new Semaphore(0);
  private final CountDownLatch released = new CountDownLatch(1);

  @AfterEach
  void closeAll() throws Exception {
    released.countDown();
    while (!resources.isEmpty()) {
      resources.pop().close();
    }
  }

  private <T extends AutoCloseable> T keep(T resource) {
    resources.push(resource);
    return resource;
  }

  private EntityType<Box> boxes() {
    return EntityType.of("box", Box::new).shards(8)
        .state(State.class, box -> new State(box.total, box.blob), (box, state) -> {
          box.total = state.total();
          box.blob = state.blob();
        })
        .handler("add", long.class, (box, context, amount) -> box.total += amount)
        .reader("get", Void.class, (box, context, none) -> box.total)
        .action("fill", int.class, (box, context, size) -> box.blob = new byte[size])
        .reader("size", Void.class, (box, context, none) -> box.blob.length)
        .reader("block", Void.class, (box, context, none) -> {
          entered.release();
          released.await();
          return box.total;
        });
  }

  private static Options options(String... addresses) {
    return Options.of(addresses).timeout(Duration.ofSeconds(60))
        .connectTimeout(Duration.ofSeconds(60));
  }

  private Worker host(Node node, EntityType<?> type) throws InterruptedException {
    return keep(Worker.start(options(node.address), type, type)); // a repeat is allowed
  }

  private Client connect(Node node) throws InterruptedException {
    return keep(Client.connect(options(node.address).retry(RetryPolicy.DEFAULT)));
  }

  private static long ask(Caller caller, String id, String method, Object payload) {
    return caller.entity("box", id).ask(method, payload, Long.class).join();
  }

  private static ShardbusException failure(CompletableFuture<?> ask) {
    return (ShardbusException) assertThrows(CompletionException.class, ask::join).getCause();
  }

  private static List<CompletableFuture<Long>> askMany(
      Caller caller, int count, String method, IntFunction<Object> payload) {
    return IntStream.range(0, count).mapToObj(
        i -> caller.entity("box", "e" + i).ask(method, payload.apply(i), Long.class)).toList();
  }

  private static long sum(List<CompletableFuture<Long>> asks) {
    return asks.stream().mapToLong(CompletableFuture::join).sum();
  }

  @Test
  void gracefulStopKeepsLargeStatesAndQueuedTells() throws Exception {
    Node node = keep(new Node());
    final Worker first = host(node, boxes());
    Client client = connect(node);
    client.entity("box", "big").ask("fill", 30_000_000, Void.class).join();
    host(node, boxes());
    for (int i = 0; i < 20_000; i++) {
      client.entity("box", "e" + i % 500).tellWait("add", 1);
    }
    first.close(Duration.ofSeconds(60));
    assertEquals(20_000, sum(askMany(client, 500, "get", i -> null)));
    assertEquals(30_000_000, ask(client, "big", "size", null));
  }

  @Test
  void gracefulStopReturnsTheBacklogOfSlowEntity() throws Exception {
    Node node = keep(new Node());
    Supplier<EntityType<Box>> slow = () -> boxes().action("slow", Void.class, (box, context, x) -> {
      entered.release();
      released.await(100, TimeUnit.MILLISECONDS);
      box.total++;
    });
    final Worker first = host(node, slow.get());
    Client client = connect(node);
    for (int i = 0; i < 900; i++) {
      client.entity("box", "a").tell("slow", null);
    }
    entered.acquire();
    host(node, slow.get());
    first.close(Duration.ofSeconds(30));
    released.countDown();
    assertEquals(900, ask(client, "a", "get", null));
  }

  @Test
  void stateFollowsTheWorkerWhenItsNodeLeaves() throws Exception {
    Node one = keep(new Node("--name", "one"));
    Node two = keep(new Node("--name", "two", "--seeds", one.address));
    Worker worker = keep(Worker.start(
        options(one.address, two.address).retry(RetryPolicy.DEFAULT), boxes()));
    boolean onOne = worker.entity("$node", "").ask("status", null, JsonNode.class).join()
        .get("node").asText().equals("one");
    Client client = connect(onOne ? two : one);
    assertEquals(600, sum(askMany(client, 200, "add", i -> 3)));
    client.entity("box", "big").ask("fill", 5_000_000, Void.class).join();
    (onOne ? one : two).leave();
    assertEquals(600, sum(askMany(client, 200, "get", i -> null)));
    assertEquals(5_000_000, ask(client, "big", "size", null));
  }

  @Test
  void durableStateSurvivesNodeCrashBehindHostName(@TempDir Path folder) throws Exception {
    String store = "sqlite:" + folder.resolve("store.db");
    Node node = keep(new Node("--store", store, "--store-timeout", "30s"));
    Options named = options(node.address.replace("127.0.0.1", "localhost"));
    keep(Worker.start(named, boxes().durable()));
    Client client = keep(Client.connect(named.retry(RetryPolicy.DEFAULT)));
    client.entity("box", "big").ask("fill", 12_000_000, Void.class).join();
    List<CompletableFuture<Long>> adds = askMany(client, 1000, "add", i -> 1);
    adds.get(0).join();
    node.kill();
    keep(new Node("--store", store, "--store-timeout", "30s", "--listen", node.address));
    assertEquals(1000, sum(adds));
    assertEquals(12_000_000, ask(client, "big", "size", null));
  }

  @Test
  void callChainsExceedThreadsAndCredit() throws Exception {
    Node node = keep(new Node("--client-credit", "64"));
    keep(Worker.start(options(node.address).threads(2), boxes()
        .handler("hop", Hop.class, (box, context, hop) -> hop.depth() == 0 ? 1 : context
            .entity("box", hop.to()).ask("hop", new Hop(hop.to() + "+", hop.depth() - 1), int.class)
            .join())
        .handler("fan", int.class, (box, context, count) -> sum(IntStream.range(0, count)
            .mapToObj(i -> context.entity("box", "e" + i).ask(
                "hop", new Hop("f" + i, 3), Long.class)).toList()))));
    Client client = connect(node);
    assertEquals(1000, ask(client, "root", "fan", 1000));
    assertTrue(failure(client.entity("box", "a").ask("hop", new Hop("a", 1), Long.class))
        .text().startsWith("call_cycle"));
  }

  @Test
  void blockedCallbacksAndHandlersDelayNobodyElse() throws Exception {
    Node node = keep(new Node());
    host(node, boxes());
    Client client = connect(node);
    final var blocked = askMany(client, 20, "block", i -> null).stream()
        .map(ask -> ask.thenApply(total -> ask(client, "other", "add", 1))).toList();
    entered.acquire(20);
    assertEquals(0, ask(client, "other", "get", null));
    assertEquals(0, ask(client, "e1", "get", null)); // beside a blocked reader
    released.countDown();
    assertEquals(210, sum(blocked));
  }

  @Test
  void interruptsAndErrorsStayWithTheirCaller() throws Exception {
    Node node = keep(new Node());
    host(node, boxes()
        .action("interrupt", Void.class, (box, context, none) -> Thread.currentThread().interrupt())
        .action("nap", Void.class, (box, context, none) -> Thread.sleep(1))
        .handler("unwritable", Void.class, (box, context, none) -> new Object())
        .action("assert", Void.class, (box, context, none) -> {
          throw new AssertionError("€".repeat(2000));
        }));
    Client client = connect(node);
    EntityRef box = client.entity("box", "a");
    for (int i = 0; i < 50; i++) {
      box.tell("interrupt", null);
      box.ask("nap", null, Void.class).join();
    }
    assertEquals(ErrorCode.HANDLER_FAILED, failure(box.ask("assert", null, Void.class)).code());
    assertEquals(ErrorCode.HANDLER_FAILED, failure(box.ask("unwritable", 0, Void.class)).code());
    assertEquals(ErrorCode.DECODE_FAILED, failure(box.ask("add", "one", Long.class)).code());
    Thread.currentThread().interrupt();
    box.tell("add", 7);
    client.close();
    assertTrue(Thread.interrupted());
    assertEquals(ErrorCode.STOPPED, failure(box.ask("get", null, Long.class)).code());
    assertEquals(7, ask(connect(node), "a", "get", null));
  }

  @Test
  void upgradesOldDataAndRefusesNewerData() throws Exception {
    Node node = keep(new Node("--store", "memory"));
    Worker old = host(node, boxes().durable());
    Client client = connect(node);
    assertEquals(5, ask(client, "a", "add", 5));
    old.close();
    Worker current = host(node, boxes().durable().version(2).upgradeState(
        (version, state) -> new State(state.get("total").asLong() * 100, new byte[0])));
    assertEquals(501, ask(client, "a", "add", 1));
    current.close();
    host(node, boxes().durable());
    ShardbusException refusal = failure(
        client.entity("box", "a").withTimeout(Duration.ofSeconds(5)).ask("add", 1, Long.class));
    assertEquals(ErrorCode.RECOVERY_FAILED, refusal.code());
    assertTrue(refusal.text().contains("no worker of box has"));
    host(node, boxes().durable().version(2));
    assertEquals(501, ask(client, "a", "get", null));
  }

  @Test
  void keptReferenceRollsBackWithTheHandler() throws Exception {
    Node node = keep(new Node("--store", "memory"));
    CompletableFuture<EntityRef> stale = new CompletableFuture<>();
    host(node, boxes().durable()
        .onActivate((box, context) -> box.audit = context.entity("box", "audit"))
        .action("report", int.class, (box, context, amount) -> {
          box.audit.tell("add", amount);
          if (amount > 1) {
            stale.complete(box.audit);
            throw new IOException("on purpose");
          }
        }));
    Client client = connect(node);
    EntityRef box = client.entity("box", "a");
    assertEquals(ErrorCode.HANDLER_FAILED, failure(box.ask("report", 100, Void.class)).code());
    assertEquals(ErrorCode.STALE_OWNER,
        assertThrows(ShardbusException.class, () -> stale.join().tell("add", 10)).code());
    box.ask("report", 1, Void.class).join();
    long total = 0;
    while (total == 0) {
      total = ask(client, "audit", "get", null);
    }
    assertEquals(1, total);
  }

  @Test
  void failedActivationKeepsTheMovedState() throws Exception {
    Node node = keep(new Node());
    Worker first = host(node, boxes());
    Client client = connect(node);
    assertEquals(5, ask(client, "a", "add", 5));
    host(node, boxes().onActivate((box, context) -> {
      if (released.getCount() > 0) {
        throw new IOException("not yet");
      }
    }));
    first.close();
    assertTrue(failure(client.entity("box", "a").ask("get", null, Long.class))
        .text().contains("not yet"));
    released.countDown();
    assertEquals(5, ask(client, "a", "get", null));
  }

  @Test
  void closeThrowsOnceForLostTells() throws Exception {
    Node node = keep(new Node());
    Client client = connect(node);
    node.pause();
    client.entity("echo", "e").tell("echo", 1);
    ShardbusException loss =
        assertThrows(ShardbusException.class, () -> client.close(Duration.ofMillis(100)));
    assertEquals(ErrorCode.UNKNOWN_OUTCOME, loss.code());
    assertTrue(loss.text().contains("1 tells"));
    client.close();
  }

  @Test
  void closeThrowsForStateThatCannotBeLoaded() throws Exception {
    Node node = keep(new Node());
    Worker worker = host(node, EntityType.of("box", Box::new)
        .state(Unreadable.class, box -> new Unreadable(box.total, 0), (box, state) -> {})
        .handler("add", long.class, (box, context, amount) -> box.total += amount));
    assertEquals(1, ask(connect(node), "a", "add", 1));
    ShardbusException loss = assertThrows(ShardbusException.class, worker::close);
    assertEquals(ErrorCode.UNKNOWN_OUTCOME, loss.code());
    assertTrue(loss.text().startsWith("box/a was not saved: decode_failed"), loss.text());
  }

  @Test
  void closeThrowsForHandlerThatOutlastsIt() throws Exception {
    Node node = keep(new Node());
    Worker worker = host(node, boxes());
    connect(node).entity("box", "a").tell("block", null);
    entered.acquire();
    assertEquals(ErrorCode.TIMEOUT,
        assertThrows(ShardbusException.class, () -> worker.close(Duration.ofMillis(200))).code());
  }

  @Test
  void queuedMessagesLeaveTheirActivationBehind() throws Exception {
    CompletableFuture<Message.Origin> origin = new CompletableFuture<>();
    assertEquals(7, askAcrossSessions(
        boxes().onActivate((box, context) -> origin.complete(context.origin))).join());
    Map<String, Object> headers = new HashMap<>(Map.of("$act", 1L));
    Message message = new Message("echo", new byte[0], "echo", headers, new byte[0], origin.join());
    assertTrue(message.adaptTo(origin.join().session()) && headers.containsKey("$act"));
    assertTrue(message.adaptTo(null) && headers.isEmpty());
  }

  @Test
  void queuedMessagesOfDurableEntityEndWithTheSession() throws Exception {
    ShardbusException refusal = failure(askAcrossSessions(boxes().durable()));
    assertEquals(ErrorCode.STALE_OWNER, refusal.code());
    assertTrue(refusal.text().contains("was not sent"), refusal.text());
  }

  /** Returns a handler's ask that was still waiting for credit when its node was replaced. */
  private CompletableFuture<Long> askAcrossSessions(EntityType<Box> type) throws Exception {
    Node node = keep(new Node("--client-credit", "64", "--store", "memory"));
    CompletableFuture<List<CompletableFuture<Long>>> asks = new CompletableFuture<>();
    host(node, type.action("flood", Void.class, (box, context, none) -> {
      node.pause();
      asks.complete(IntStream.range(0, 100)
          .mapToObj(i -> context.entity("echo", "e").ask("echo", 7, Long.class)).toList());
    }));
    try (Client client = Client.connect(options(node.address))) {
      client.entity("box", "a").ask("flood", null, Void.class);
      asks.join();
      node.kill();
    }
    keep(new Node("--store", "memory", "--listen", node.address));
    return asks.join().get(99);
  }

  @Test
  void stalledConnectionIsReplacedBeforeTheNextAddress() throws Exception {
    Node node = keep(new Node());
    ServerSocket silent = keep(new ServerSocket(0, 16, InetAddress.getLoopbackAddress()));
    keep(Client.connect(options("tcp://127.0.0.1:" + silent.getLocalPort(), node.address)));
    silent.setSoTimeout(1000);
    silent.accept().close();
    silent.accept().close();
  }

  @Test
  void badSettingsAreNamed(@TempDir Path folder) throws Exception {
    Node node = keep(new Node());
    Map<ErrorCode, Executable> attempts = Map.of(
        ErrorCode.CONFIG_MISMATCH, () -> host(node, boxes().durable()),
        ErrorCode.CLUSTER_MISMATCH, () -> Client.connect(options(node.address).cluster("other")),
        ErrorCode.BAD_ADDRESS, () -> Client.connect("ipc://socket"),
        ErrorCode.INVALID_ARGUMENT,
        () -> Client.connect(options(node.address).keys(folder.resolve("missing"), folder)));
    attempts.forEach((code, attempt) ->
        assertEquals(code, assertThrows(ShardbusException.class, attempt).code()));
  }
}
