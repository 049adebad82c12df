package io.shardbus;

import static io.shardbus.Cases.equal;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.zeromq.SocketType;
import org.zeromq.ZMQ;

/** An address with any number of sessions. It sends only what a test says, and so no PONG. */
final class ScriptedNode implements AutoCloseable {
  static final Duration PATIENCE = Duration.ofSeconds(30);
  static final Duration HOUR = Duration.ofHours(1);

  private static final HexFormat HEX = HexFormat.of();

  /** The node's side of one connection. */
  final class Peer {
    final Field hello;
    private final byte[] identity;
    private final Queue<Envelope> received = new ArrayDeque<>();

    private Peer(byte[] identity, Field hello) {
      this.identity = identity;
      this.hello = hello;
    }

    /** Accepts all the features of the HELLO but these. */
    Peer welcome(int credit, String... without) {
      List<String> features = hello.get("features").items().stream().map(Field::text)
          .filter(name -> !List.of(without).contains(name)).toList();
      return send(Wire.envelope(Wire.WELCOME, Map.of("session", peers.size(),
          "node", List.of("scripted"), "credit", List.of(credit, 1 << 30), "features", features)));
    }

    Peer send(int kind) {
      return send(Wire.envelope(kind));
    }

    Peer send(byte[] envelope) {
      socket.sendMore(identity);
      socket.send(envelope);
      return this;
    }

    void reply(Envelope ask, Object value) {
      send(Wire.reply(ask.correlation().value(), new Packer().add(value).toBytes()));
    }

    void refuse(Envelope ask, ErrorCode code, String text) {
      send(Wire.error(ask.correlation().value(), code.number(), text));
    }

    /** Returns the next envelope, which must have this kind. It skips HELLO and PING. */
    Envelope expect(int kind) {
      Envelope next = next();
      while (next.kind() != kind && (next.kind() == Wire.PING || next.kind() == Wire.HELLO)) {
        next = next();
      }
      equal((long) kind, next.kind());
      return next;
    }

    /** Checks that the package has read everything, and sends nothing in the following round. */
    void expectNothing() {
      send(Wire.PING).expect(Wire.PONG);
      send(Wire.PING).expect(Wire.PONG);
    }

    void drain() {
      send(Wire.DRAIN).expect(Wire.FIN);
    }

    void confirmTells() {
      expect(Wire.PING);
      send(Wire.PONG);
    }

    private Envelope next() {
      while (received.isEmpty()) {
        read();
      }
      return received.remove();
    }
  }

  final String address;
  private final ZMQ.Context context = ZMQ.context(1);
  private final ZMQ.Socket socket = context.socket(SocketType.ROUTER);
  private final Map<String, Peer> peers = new HashMap<>();
  private final Queue<Peer> unaccepted = new ArrayDeque<>();
  private final List<Caller> callers = new ArrayList<>();
  Peer first; // of the latest client or worker

  ScriptedNode() {
    socket.setLinger(0);
    socket.setReceiveTimeOut((int) PATIENCE.toMillis());
    socket.bind("tcp://127.0.0.1:*");
    address = socket.getLastEndpoint();
  }

  static Options options(String... addresses) {
    return Options.of(addresses).timeout(HOUR).connectTimeout(PATIENCE);
  }

  static <T> Future<T> inBackground(Callable<T> work) {
    FutureTask<T> task = new FutureTask<>(work);
    Threads.daemon("test", task).start();
    return task;
  }

  static <T> T result(Future<T> future) throws Exception {
    return future.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
  }

  static ShardbusException error(CompletableFuture<?> future) throws Exception {
    return (ShardbusException) result(future.handle((value, error) -> error));
  }

  Client client(int credit, String... without) throws Exception {
    return open(() -> Client.connect(options(address)), credit, without);
  }

  /** Its type "t" has the method "relay", which tells the method "relayed". */
  Worker worker(int credit, String... without) throws Exception {
    EntityType<?> type = EntityType.of("t", Object::new).action("relay", Void.class,
        (self, context, none) -> context.entity("t", "").tell("relayed", null));
    return open(() -> Worker.start(options(address), type), credit, without);
  }

  <C extends Caller> C open(Callable<C> start, int credit, String... without) throws Exception {
    Future<C> started = inBackground(start);
    first = accept().welcome(credit, without);
    callers.add(result(started));
    return started.get();
  }

  /** Waits for the HELLO of a new connection. */
  Peer accept() {
    while (unaccepted.isEmpty()) {
      read();
    }
    return unaccepted.remove();
  }

  /** Waits until one of them has a HELLO. A package that moves greets whichever answers first. */
  static ScriptedNode firstGreeted(ScriptedNode one, ScriptedNode other) {
    try (ZMQ.Poller poller = one.context.poller(2)) {
      poller.register(one.socket, ZMQ.Poller.POLLIN);
      poller.register(other.socket, ZMQ.Poller.POLLIN);
      equal(1, poller.poll(PATIENCE.toMillis()));
      return poller.pollin(0) ? one : other;
    }
  }

  private void read() {
    byte[] identity = Objects.requireNonNull(socket.recv(), "the package is silent");
    List<Envelope> envelopes = Envelope.split(socket.recv());
    peers.computeIfAbsent(HEX.formatHex(identity), absent -> {
      Peer peer = new Peer(identity, envelopes.get(0).body(0));
      unaccepted.add(peer);
      return peer;
    }).received.addAll(envelopes);
  }

  /** Breaks all connections, and refuses new ones. */
  void kill() {
    socket.close();
    context.close();
  }

  @Override
  public void close() {
    callers.forEach(caller -> caller.link.close(0));
    kill();
  }
}
