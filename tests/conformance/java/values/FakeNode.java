package io.shardbus;

import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.FutureTask;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.zeromq.SocketType;
import org.zeromq.ZMQ;

/** The node's side of one worker's session, so that a test chooses what arrives in each frame. */
final class FakeNode implements AutoCloseable {
  private static final Duration PATIENCE = Duration.ofSeconds(30);
  private static final Codec CODEC = new Codec(mapper -> {});

  final Worker worker;
  final Field hello;
  final Map<Long, Field> reports = new LinkedHashMap<>(); // by turn, like the others
  final Map<Long, String> answers = new HashMap<>();
  final List<Long> released = new ArrayList<>();
  private final ZMQ.Context context = ZMQ.context(1);
  private final ZMQ.Socket socket = context.socket(SocketType.ROUTER);
  private final Queue<Envelope> received = new ArrayDeque<>();
  private byte[] peer;

  /** The type must be named "t". */
  FakeNode(boolean hasSlots, int threads, EntityType<?> type) throws Exception {
    socket.setLinger(0);
    socket.setReceiveTimeOut((int) PATIENCE.toMillis());
    socket.bind("tcp://127.0.0.1:*");
    Options options = Options.of(socket.getLastEndpoint()).threads(threads)
        .timeout(Duration.ofMinutes(10)).connectTimeout(PATIENCE);
    FutureTask<Worker> started = new FutureTask<>(() -> Worker.start(options, type));
    new Thread(started).start();
    hello = await(Wire.HELLO).body(0);
    send(Wire.envelope(Wire.WELCOME, Map.of("session", 1, "node", List.of("fake"),
        "credit", List.of(1 << 20, 1 << 30), "features",
        List.of("lifecycle", "durable", "calls", "workers", hasSlots ? "slots" : "views"))));
    worker = started.get();
  }

  /** An ask whose correlation is its turn. The method "get" is concurrent. */
  static byte[] invoke(long turn, long activation, String method) {
    return Wire.envelope(Wire.INVOKE, turn, activation, "t", "e" + activation, method.equals("get"),
        new Object[][] {{turn, method, 0, null, new byte[0]}});
  }

  /** Starts a durable entity that has nothing stored. */
  static byte[] activate(long turn, long activation) {
    return Wire.envelope(Wire.ACTIVATE, turn, activation, "t", "e" + activation,
        Wire.array(0, 0, 1, null, List.of()));
  }

  static byte[] abort(long turn, boolean recalls) {
    return Wire.envelope(Wire.ABORT, turn, recalls);
  }

  void send(byte[]... envelopes) {
    ByteArrayOutputStream frame = new ByteArrayOutputStream();
    Stream.of(envelopes).forEach(frame::writeBytes);
    socket.sendMore(peer);
    socket.send(frame.toByteArray());
  }

  /** Returns once the worker has read all that was sent. */
  void sync() {
    send(Wire.envelope(Wire.PING));
    await(Wire.PONG);
  }

  /** Waits for these turns, and returns the outcome and answer of each. */
  String outcomes(long first, long last) {
    until(() -> LongStream.rangeClosed(first, last).allMatch(reports::containsKey));
    return LongStream.rangeClosed(first, last)
        .mapToObj(turn -> Report.Outcome.values()[(int) reports.get(turn).at(1).number()]
            + answers.getOrDefault(turn, "")).collect(Collectors.joining(", "));
  }

  void until(BooleanSupplier condition) {
    while (!condition.getAsBoolean()) {
      next();
    }
  }

  Envelope await(int kind) {
    return Stream.generate(this::next).filter(each -> each.kind() == kind).findFirst().get();
  }

  private Envelope next() {
    if (received.isEmpty()) {
      peer = Objects.requireNonNull(socket.recv(), "the worker is silent");
      received.addAll(Envelope.split(socket.recv()));
    }
    Envelope next = received.remove();
    if (next.kind() == Wire.COMPLETED) {
      next.body(1).items().forEach(entry -> released.add(entry.at(0).number()));
      next.body(0).items().forEach(entry -> reports.put(entry.at(0).number(), entry));
    } else if (next.kind() == Wire.REPLY || next.kind() == Wire.ERROR) {
      answers.put(next.correlation().number(), " " + (next.kind() == Wire.ERROR
          ? next.error(CODEC).code() : CODEC.<Object>decode(next.body(0).bytes(), Object.class)));
    }
    return next;
  }

  @Override
  public void close() {
    worker.link.close(0);
    socket.close();
    context.close();
  }
}
