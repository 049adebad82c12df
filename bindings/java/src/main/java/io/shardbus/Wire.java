package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CodingErrorAction;
import org.msgpack.value.Value;

/** Envelope kinds, limits and encoding (lib/wire/PROTOCOL.md). */
final class Wire {
  static final int TELL = 1;
  static final int ASK = 2;
  static final int REPLY = 3;
  static final int ERROR = 4;
  static final int HELLO = 10;
  static final int WELCOME = 11;
  static final int REJECT = 12;
  static final int NO_SESSION = 13;
  static final int GOODBYE = 14;
  static final int PING = 15;
  static final int PONG = 16;
  static final int CREDIT = 17;
  static final int PRESSURE = 21;
  static final int WITHDRAW = 22;
  static final int DRAIN = 23;
  static final int FIN = 24;
  static final int FIN_ACK = 25;
  static final int DONE = 26;
  static final int OFFER = 73;
  static final int INVOKE = 74;
  static final int ACTIVATE = 75;
  static final int DEACTIVATE = 76;
  static final int CANCEL = 77;
  static final int COMPLETED = 78;
  static final int EFFECT = 79;
  static final int PART = 80;
  static final int PART_ACK = 81;
  static final int ABORT = 82;
  static final int CLOCK = 83;
  static final int DROP = 84;

  static final int PAYLOAD_BYTES = 1_044_480;
  static final int TYPE_BYTES = 64;
  static final int ID_BYTES = 256;
  static final int METHOD_BYTES = 128;
  static final int BATCH = 1024;
  static final long TIME_LEFT_MS = 86_400_000;
  static final String WATCH_TYPE = "$watch";
  static final String ENQUEUE_TYPE = "$enqueue";

  private static final int TEXT_BYTES = 1024;
  private static final int GREETED = 1;

  private Wire() {}

  /** Encodes an envelope without flags and correlation. */
  static byte[] envelope(int kind, Object... body) {
    Object[] elements = new Object[3 + body.length];
    elements[0] = kind;
    elements[1] = 0;
    System.arraycopy(body, 0, elements, 3, body.length);
    return array(elements);
  }

  /** Encodes an ask, or a tell if the correlation is null. */
  static byte[] message(Long correlation, Message message, long timeLeftMs) {
    return array(correlation == null ? TELL : ASK, GREETED, correlation, message.type(),
        message.id(), message.method(), null, null, timeLeftMs, 0,
        message.headers().isEmpty() ? null : message.headers(), message.payload());
  }

  static byte[] reply(Value correlation, byte[] payload) {
    return array(REPLY, 0, correlation, payload);
  }

  static byte[] error(Value correlation, int code, String text) {
    return array(ERROR, 0, correlation, code, shorten(text));
  }

  static byte[] rejection(Value correlation, String name, byte[] details) {
    return array(ERROR, 0, correlation, ErrorCode.INVALID_ARGUMENT.number(), name, details);
  }

  /** Cuts an error text to the protocol's limit, between characters. */
  static String shorten(String text) {
    ByteBuffer bytes = ByteBuffer.allocate(TEXT_BYTES);
    UTF_8.newEncoder().onMalformedInput(CodingErrorAction.REPLACE)
        .encode(CharBuffer.wrap(text), bytes, true);
    return new String(bytes.array(), 0, bytes.position(), UTF_8);
  }

  static byte[] array(Object... elements) {
    return new Packer().add(elements).toBytes();
  }
}
