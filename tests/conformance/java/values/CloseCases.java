package io.shardbus;

import static io.shardbus.Cases.equal;
import static io.shardbus.ScriptedNode.HOUR;
import static io.shardbus.ScriptedNode.error;
import static io.shardbus.ScriptedNode.inBackground;
import static io.shardbus.ScriptedNode.options;
import static io.shardbus.ScriptedNode.result;

import io.shardbus.ScriptedNode.Peer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Clients and workers change nodes without failing, losing or reordering a call. */
final class CloseCases {
  private static CompletableFuture<Long> ask(Caller caller, String method) {
    return caller.entity("t", "").ask(method, null, Long.class);
  }

  private static void tell(Caller caller, String method) {
    caller.entity("t", "").tell(method, null);
  }

  private static Envelope expectCall(Peer peer, int kind, String method) {
    Envelope call = peer.expect(kind);
    equal(method, call.body(2).text());
    return call;
  }

  private static Future<?> close(Caller caller) {
    return inBackground(Executors.callable(() -> caller.close(HOUR)));
  }

  private static Peer move(ScriptedNode node, Peer from) {
    from.drain();
    return node.accept().welcome(100);
  }

  public static void unsentCallsMoveInOrderWhileOldAsksStayOpen() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      Client client = node.client(1);
      final var slow = ask(client, "slow");
      tell(client, "first");
      final var quick = ask(client, "second");
      final Envelope open = node.first.expect(Wire.ASK);
      Peer next = move(node, node.first);
      equal(node.first.hello.get("sender"), next.hello.get("sender"));
      node.first.send(Wire.envelope(Wire.CREDIT, 100, 1 << 30)).send(Wire.DRAIN).expectNothing();
      next.expectNothing();
      node.first.send(Wire.FIN_ACK);
      expectCall(next, Wire.TELL, "first");
      next.reply(expectCall(next, Wire.ASK, "second"), 2);
      equal(2L, result(quick));
      node.first.reply(open, 1);
      node.first.send(Wire.DONE).expect(Wire.GOODBYE);
      equal(1L, result(slow));
    }
  }

  public static void eachSessionConfirmsOnlyItsOwnTells() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      Client client = node.client(100);
      tell(client, "first");
      node.first.expect(Wire.TELL);
      final var flushed = client.flush(HOUR);
      Peer second = move(node, node.first);
      tell(client, "second");
      Peer third = move(node, second);
      second.send(Wire.FIN_ACK).send(Wire.DONE).expect(Wire.GOODBYE);
      third.expectNothing();
      equal(0L, client.link.queue.tells.settled());
      node.first.send(Wire.FIN_ACK);
      result(flushed);
      expectCall(third, Wire.TELL, "second");
      node.first.send(Wire.PONG).send(Wire.FIN_ACK).send(Wire.DONE).expect(Wire.GOODBYE);
      equal(1L, client.link.queue.tells.settled());
      third.confirmTells();
      result(client.flush(HOUR));
    }
  }

  public static void deathOfTheOldNodeFailsOnlyWhatItHeld() throws Exception {
    for (boolean acknowledged : List.of(false, true)) {
      try (ScriptedNode other = new ScriptedNode();
          ScriptedNode node = new ScriptedNode()) {
        Client client = node.open(() -> Client.connect(options(node.address, other.address)), 2);
        final var old = ask(client, "old");
        tell(client, "old");
        final var flushed = client.flush(HOUR);
        final var later = ask(client, "later");
        node.first.expect(Wire.ASK);
        node.first.expect(Wire.TELL);
        Peer next = move(other, node.first);
        next.expectNothing();
        if (acknowledged) {
          node.first.send(Wire.FIN_ACK).expectNothing();
        }
        node.kill();
        equal(ErrorCode.UNKNOWN_OUTCOME, error(old).code());
        equal(acknowledged, error(flushed) == null);
        next.reply(expectCall(next, Wire.ASK, "later"), 2);
        equal(2L, result(later));
      }
    }
  }

  public static void deathOfTheNextNodeLeavesOldAsksOpen() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      final var slow = ask(node.client(100), "slow");
      Envelope open = node.first.expect(Wire.ASK);
      move(node, node.first).send(Wire.envelope(Wire.NO_SESSION, Map.of("code", 12)));
      node.accept();
      node.first.reply(open, 1);
      equal(1L, result(slow));
    }
  }

  public static void addressesThatAreDownOrLeavingAreSkipped() throws Exception {
    try (ScriptedNode down = new ScriptedNode();
        ScriptedNode one = new ScriptedNode();
        ScriptedNode other = new ScriptedNode();
        ScriptedNode node = new ScriptedNode()) {
      down.kill();
      final Client client = node.open(() -> Client.connect(
          options(node.address, down.address, one.address, other.address, node.address)), 100);
      equal(4L, node.first.hello.get("addresses").number());
      node.first.drain();
      node.first.send(Wire.FIN_ACK);
      tell(client, "kept");
      ScriptedNode leaving = ScriptedNode.firstGreeted(one, other);
      ScriptedNode up = leaving == one ? other : one;
      leaving.accept().send(Wire.envelope(Wire.REJECT,
          Map.of("code", ErrorCode.NOT_READY.number(), "retry_after_ms", HOUR.toMillis())));
      expectCall(up.accept().welcome(100), Wire.TELL, "kept");
    }
  }

  public static void cancellationReachesTheSessionOfItsAsk() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      var slow = ask(node.client(100), "slow");
      Envelope open = node.first.expect(Wire.ASK);
      move(node, node.first).expectNothing();
      slow.cancel(false);
      equal(open.correlation(), node.first.expect(Wire.WITHDRAW).correlation());
    }
  }

  public static void watchMovesWithItsCursorAndWithoutPause() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      Watch<Long> watch = node.client(100).entity("t", "").watch("get", null, Long.class);
      var read = watch.next();
      node.first.reply(node.first.expect(Wire.ASK), List.of(new byte[] {9}, new byte[] {1}));
      equal(1L, result(read));
      watch.next();
      Envelope poll = node.first.expect(Wire.ASK);
      Peer next = move(node, node.first);
      node.first.send(Wire.array(Wire.ERROR, 0, poll.correlation().value(),
          ErrorCode.OVERLOADED.number(), "", HOUR.toMillis())).send(Wire.FIN_ACK);
      equal(poll.body(8).bytes(), next.expect(Wire.ASK).body(8).bytes());
    }
  }

  public static void closeDuringTheHandshakeDeliversTells() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      Client client = node.client(100);
      node.first.drain();
      tell(client, "last");
      final Future<?> closed = close(client);
      Peer next = node.accept().welcome(100);
      node.first.send(Wire.FIN_ACK);
      expectCall(next, Wire.TELL, "last");
      next.confirmTells();
      result(closed);
      node.first.expect(Wire.GOODBYE);
      next.expect(Wire.GOODBYE);
    }
  }

  public static void workerServesItsNextNodeWhileItsCallsWait() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      node.worker(100);
      Peer next = move(node, node.first);
      next.send(FakeNode.invoke(1, 1, "relay")).expect(Wire.REPLY);
      next.expect(Wire.COMPLETED);
      next.send(Wire.envelope(Wire.DEACTIVATE, 2, 1, "t", "e1", 0));
      next.send(Wire.envelope(Wire.DEACTIVATE, 3, 2, "t", "e2", 0));
      equal(3L, next.expect(Wire.COMPLETED).body(0).at(0).at(0).number()); // it has sent nothing
      node.first.send(Wire.FIN_ACK).send(Wire.DONE);
      expectCall(next, Wire.TELL, "relayed");
      equal(2L, next.expect(Wire.COMPLETED).body(0).at(0).at(0).number());
    }
  }

  public static void workerGrantsCreditForRepliesOfItsOldNode() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      Worker worker = node.worker(100);
      var asks = List.of("a", "b", "c").stream().map(method -> {
        worker.entity("t", "").ask(method, null, Void.class);
        return node.first.expect(Wire.ASK);
      }).toList();
      node.first.drain();
      asks.forEach(ask -> node.first.reply(ask, new byte[1_000_000]));
      node.first.expect(Wire.CREDIT);
    }
  }

  public static void stoppingWorkerSendsItsLastTellsThroughTheNextNode() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      Worker worker = node.worker(0);
      tell(worker, "last");
      final Future<?> closed = close(worker);
      node.first.expect(Wire.OFFER);
      Peer next = move(node, node.first);
      equal("client", next.hello.get("role").text());
      node.first.send(Wire.envelope(Wire.GOODBYE, Map.of("t", 2))).expectNothing();
      next.expectNothing();
      node.first.send(Wire.FIN_ACK);
      expectCall(next, Wire.TELL, "last");
      next.confirmTells();
      result(closed);
      equal(Map.of("t", 2L), worker.lostStates());
    }
  }

  public static void workerThatStopsBeforeWelcomeStillHandsOff() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      Worker worker = node.worker(100);
      node.first.drain();
      final Peer next = node.accept();
      Thread closing = Threads.daemon("test", () -> worker.close(HOUR));
      closing.start();
      while (closing.isAlive() && closing.getState() != Thread.State.WAITING) {
        Thread.yield();
      }
      node.first.expectNothing();
      next.welcome(100).expect(Wire.OFFER);
      next.expectNothing();
      next.send(Wire.GOODBYE).expect(Wire.GOODBYE);
    }
  }

  public static void nodeWithoutTheHandshakeStillAnswersAfterGoodbye() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      Client client = node.client(1, "close");
      var old = ask(client, "old");
      tell(client, "later");
      Envelope open = node.first.expect(Wire.ASK);
      node.first.send(Wire.GOODBYE).reply(open, 1);
      equal(1L, result(old));
      expectCall(node.accept().welcome(100), Wire.TELL, "later");
    }
  }
}
