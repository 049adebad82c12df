package io.shardbus;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;

/** Turn data that travels in parts (lib/wire/DURABLE.md and TRANSFER.md). I/O thread only. */
final class Parts {
  private record Transfer(long turn, ByteBuffer rest, Runnable sent) {}

  static final int INLINE_STATE_BYTES = 4096;

  private static final int PART_BYTES = 128 << 10;
  private static final int WINDOW_BYTES = 1 << 20;
  private static final int ACK_BYTES = 64 << 10;

  private final Session session;
  private final Map<Long, ByteArrayOutputStream> incoming = new HashMap<>();
  private final Queue<Transfer> outgoing = new ArrayDeque<>();
  private long received;
  private long confirmed;
  private long sent;
  private long acknowledged;

  Parts(Session session) {
    this.session = session;
  }

  void receive(long turn, byte[] bytes) {
    if (bytes.length == 0) { // the node has withdrawn the turn
      incoming.remove(turn);
      return;
    }
    incoming.computeIfAbsent(turn, first -> new ByteArrayOutputStream()).writeBytes(bytes);
    received += bytes.length;
    if (received - confirmed >= ACK_BYTES && session.welcome.features().contains("transfer")) {
      confirmed = received;
      session.send(Wire.envelope(Wire.PART_ACK, received));
    }
  }

  /** Returns the turn's parts followed by its own data, or null if it has neither. */
  byte[] join(long turn, Field last) {
    ByteArrayOutputStream parts = incoming.remove(turn);
    if (parts == null) {
      return last.isNil() ? null : last.bytes();
    }
    parts.writeBytes(last.bytes());
    return parts.toByteArray();
  }

  /** Sends what exceeds one report at once, since changes keep their order. Returns the rest. */
  byte[] sendExcess(long turn, byte[] changes) {
    if (changes.length <= session.welcome.payloadBytes()) {
      return changes;
    }
    ByteBuffer rest = ByteBuffer.wrap(changes);
    while (rest.remaining() > session.welcome.payloadBytes()) {
      sendPart(turn, rest);
    }
    return Arrays.copyOfRange(changes, rest.position(), changes.length);
  }

  /** Sends a whole state as the window allows, and then runs the action. */
  void sendState(long turn, byte[] state, Runnable action) {
    outgoing.add(new Transfer(turn, ByteBuffer.wrap(state), action));
    acknowledge(acknowledged);
  }

  void acknowledge(long total) {
    acknowledged = Math.max(acknowledged, total);
    while (!outgoing.isEmpty() && sent - acknowledged < WINDOW_BYTES) {
      Transfer transfer = outgoing.peek();
      sendPart(transfer.turn(), transfer.rest());
      if (!transfer.rest().hasRemaining()) {
        outgoing.remove().sent().run();
      }
    }
  }

  private void sendPart(long turn, ByteBuffer rest) {
    int limit = Math.min(PART_BYTES, session.welcome.payloadBytes());
    byte[] part = new byte[Math.min(limit, rest.remaining())];
    rest.get(part);
    sent += part.length;
    session.send(Wire.envelope(Wire.PART, turn, part));
  }
}
