import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.IntFunction;
import org.msgpack.core.MessageBufferPacker;
import org.msgpack.core.MessagePack;
import org.msgpack.value.Value;
import org.zeromq.SocketType;
import org.zeromq.ZMQ;

/** Times many asks, through the package and without it. Results are in seconds. */
final class Rates {
  private Rates() {}

  static double load(int count, int inFlight, IntFunction<CompletableFuture<?>> ask)
      throws InterruptedException, ExecutionException {
    final long start = System.nanoTime();
    Queue<CompletableFuture<?>> open = new ArrayDeque<>();
    for (int index = 0; index < count; index++) {
      if (open.size() == inFlight) {
        open.remove().get();
      }
      open.add(ask.apply(index));
    }
    while (!open.isEmpty()) {
      open.remove().get();
    }
    return (System.nanoTime() - start) / 1e9;
  }

  static double bare(String address, int count, int inFlight, Object payload) throws IOException {
    try (ZMQ.Context context = ZMQ.context(1);
        ZMQ.Socket socket = context.socket(SocketType.DEALER);
        MessageBufferPacker packer = MessagePack.newDefaultBufferPacker()) {
      socket.setLinger(0);
      socket.setReceiveTimeOut(30_000);
      socket.setHandshakeIvl(500); // JeroMQ sometimes stalls a new connection; this replaces it
      socket.connect(address);
      socket.send(encode(packer, 0, payload));
      receive(socket);
      final long start = System.nanoTime();
      for (int index = 0; index < count + inFlight; index++) {
        if (index >= inFlight) {
          receive(socket);
        }
        if (index < count) {
          socket.send(encode(packer, index, payload));
        }
      }
      return (System.nanoTime() - start) / 1e9;
    }
  }

  private static byte[] encode(MessageBufferPacker packer, int index, Object payload)
      throws IOException {
    byte[] value = Runner.MSGPACK.writeValueAsBytes(payload);
    packer.clear();
    packer.packArrayHeader(12).packInt(2).packInt(1).packInt(index).packString("echo")
        .packBinaryHeader(1).writePayload(new byte[] {'e'}).packString("echo").packNil().packNil()
        .packInt(5000).packInt(0).packNil().packBinaryHeader(value.length).writePayload(value);
    return packer.toByteArray();
  }

  private static void receive(ZMQ.Socket socket) throws IOException {
    byte[] frame = Objects.requireNonNull(socket.recv(), "no echo within 30 s");
    Value envelope = MessagePack.newDefaultUnpacker(frame).unpackValue();
    byte[] payload = envelope.asArrayValue().get(11).asRawValue().asByteArray();
    Runner.MSGPACK.readValue(payload, Object.class);
  }
}
