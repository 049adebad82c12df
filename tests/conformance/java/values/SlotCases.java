package io.shardbus;

import static io.shardbus.Cases.equal;
import static io.shardbus.FakeNode.abort;
import static io.shardbus.FakeNode.activate;
import static io.shardbus.FakeNode.invoke;

import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/** A worker tells the node which slots are taken, and each turn of a run has its own outcome. */
final class SlotCases {
  /** A counter whose methods wait in different ways. */
  private static final class Gated {
    final CompletableFuture<Void> future = new CompletableFuture<>();
    final Semaphore entered = new Semaphore(0);
    final Semaphore exit = new Semaphore(0);
    final EntityType<long[]> type = EntityType.of("t", () -> new long[1])
        .state(Long.class, self -> self[0], (self, saved) -> self[0] = saved)
        .handler("add", Void.class, (self, context, none) -> ++self[0])
        .reader("get", Void.class, (self, context, none) -> self[0])
        .handler("reject", Void.class, (self, context, none) -> new RejectedException("no", null))
        .handler("fail", Void.class, (self, context, none) -> ++self[0] / self[1])
        .handler("suspend", Void.class, (self, context, none) -> future)
        .handler("join", Void.class, (self, context, none) -> future.join())
        .action("managed", Void.class, (self, context, none) -> Threads.block(exit::acquire))
        .handler("block", Void.class, (self, context, none) -> {
          entered.release();
          exit.acquireUninterruptibly();
          return context.isCancelled();
        }).cancellable("block");

    void awaitBlocked(int count) throws InterruptedException {
      equal(true, entered.tryAcquire(count, 30, TimeUnit.SECONDS));
    }
  }

  public static void onlyWaitsThatFreeTheirThreadReleaseTheSlot() throws Exception {
    Gated gated = new Gated();
    try (FakeNode node = new FakeNode(true, 2, gated.type)) {
      equal("[2]", node.hello.get("process").get("slots").value().toString());
      node.send(invoke(1, 1, "block"));
      gated.awaitBlocked(1);
      for (String method : List.of("suspend", "join", "managed")) {
        long turn = 2 + node.released.size();
        node.send(invoke(turn, turn, method));
        node.until(() -> node.released.contains(turn));
      }
      gated.future.complete(null);
      gated.exit.release(2);
      equal("DONE false, DONE null, DONE null, DONE null", node.outcomes(1, 4));
      equal(List.of(2L, 3L, 4L), node.released);
      equal(true, node.reports.get(1L).at(3).number() > 0);
    }
  }

  public static void activationHookThatWaitsReleasesItsSlot() throws Exception {
    Gated gated = new Gated();
    try (FakeNode node = new FakeNode(
        true, 1, gated.type.durable().onActivate((self, context) -> gated.future.join()))) {
      node.send(activate(1, 1));
      node.until(() -> node.released.contains(1L));
      gated.future.complete(null);
      equal("DONE", node.outcomes(1, 1));
    }
  }

  public static void nodeWithoutSlotsGetsNeitherTimesNorReleases() throws Exception {
    Gated gated = new Gated();
    try (FakeNode node = new FakeNode(false, 1, gated.type)) {
      node.send(invoke(1, 1, "suspend"), invoke(2, 2, "join"), invoke(3, 3, "add"));
      equal("DONE 1", node.outcomes(3, 3));
      gated.future.complete(null);
      node.outcomes(1, 2);
      equal(List.of(List.of(), 3), List.of(node.released, node.reports.get(1L).items().size()));
    }
  }

  public static void eachTurnOfMixedRunHasItsOwnOutcome() throws Exception {
    Gated gated = new Gated();
    try (FakeNode node = new FakeNode(true, 4, gated.type.durable())) {
      List<String> run =
          List.of("add", "get", "reject", "suspend", "add", "add", "get", "fail", "add");
      node.send(activate(100, 1));
      node.send(IntStream.range(0, run.size()).mapToObj(at -> invoke(at + 1, 1, run.get(at)))
          .toArray(byte[][]::new));
      equal("DONE 1, DONE 1, DONE REJECTED", node.outcomes(1, 3));
      node.send(abort(5, false));
      node.sync();
      gated.future.complete(null);
      equal("DONE null, EXPIRED, DONE 2, DONE 2, FAILED HANDLER_FAILED, SKIPPED",
          node.outcomes(4, 9));
    }
  }

  public static void recallReturnsOnlyTurnsThatHaveNotStarted() throws Exception {
    Gated gated = new Gated();
    try (FakeNode node = new FakeNode(true, 1, gated.type)) {
      node.send(invoke(1, 1, "add"), invoke(2, 1, "block"), invoke(3, 1, "add"));
      equal("DONE 1", node.outcomes(1, 1));
      gated.awaitBlocked(1);
      node.send(invoke(4, 2, "add"), invoke(5, 2, "add"));
      node.send(abort(5, true), abort(4, true), abort(3, true), abort(2, true));
      equal("EXPIRED, EXPIRED", node.outcomes(4, 5)); // although no thread is free
      gated.exit.release();
      equal("DONE false, EXPIRED", node.outcomes(2, 3));
      node.send(invoke(6, 1, "add"));
      equal("DONE 2", node.outcomes(6, 6));
      equal(List.of(1L, 4L, 5L, 2L, 3L, 6L), List.copyOf(node.reports.keySet()));
    }
  }

  public static void cancelledHandlerKeepsItsSlotUntilItReturns() throws Exception {
    Gated gated = new Gated();
    try (FakeNode node = new FakeNode(true, 2, gated.type)) {
      node.send(invoke(1, 1, "block"));
      gated.awaitBlocked(1);
      node.send(abort(1, false), invoke(2, 2, "add"));
      node.outcomes(2, 2);
      node.sync();
      equal(List.of(Set.of(2L), List.of()), List.of(node.reports.keySet(), node.released));
      gated.exit.release();
      equal("DONE true", node.outcomes(1, 1));
    }
  }

  public static void handlersThatBlockAfterManyQuickOnesAllGetThreads() throws Exception {
    Gated gated = new Gated();
    try (FakeNode node = new FakeNode(true, 16, gated.type)) {
      node.send(LongStream.range(0, 3000).mapToObj(turn -> invoke(turn, turn, "add"))
          .toArray(byte[][]::new));
      node.until(() -> node.reports.size() == 3000);
      node.send(LongStream.range(0, 16).mapToObj(turn -> invoke(3000 + turn, turn, "block"))
          .toArray(byte[][]::new));
      gated.awaitBlocked(16);
      gated.exit.release(16);
    }
  }

  public static void moreHandlersThanThreadsCanWaitForEachOther() throws Exception {
    int count = 200;
    for (boolean joins : List.of(false, true)) {
      AtomicInteger arrived = new AtomicInteger();
      CompletableFuture<String> all = new CompletableFuture<>();
      try (Hosted host = new Hosted(name -> EntityType.of(name, Object::new)
          .state(Long.class, self -> 0L, (self, saved) -> {})
          .handler("meet", boolean.class, (self, context, waits) -> {
            if (waits && arrived.incrementAndGet() == count) {
              all.complete("met");
            }
            return !waits ? "met" : joins ? all.join() : all;
          }))) {
        for (boolean waits : List.of(false, true)) { // quick calls first, so that runs follow
          IntStream.range(0, 3 * count).mapToObj(call -> host.start("e" + call / 3, "meet", waits))
              .toList().forEach(reply -> equal("met", reply.join()));
        }
      }
    }
  }
}
