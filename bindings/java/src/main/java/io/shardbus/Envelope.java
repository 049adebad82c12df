package io.shardbus;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.msgpack.value.Value;

/** A received envelope and its encoded size, which counts against credit. */
record Envelope(long kind, Field fields, int size) {
  private static final int CAUSE_BYTES = 64;

  /** Splits a frame. Throws MALFORMED if any part of it is no envelope. */
  static List<Envelope> split(byte[] frame) {
    Unpacker in = new Unpacker(frame);
    List<Envelope> envelopes = new ArrayList<>();
    for (int start = 0; start < frame.length; start = in.position()) {
      Field fields = new Field(in.next());
      long kind = fields.at(0).number();
      fields.expect(fields.value().asArrayValue().size() >= 3, "kind, flags and correlation");
      envelopes.add(new Envelope(kind, fields, in.position() - start));
    }
    return envelopes;
  }

  Field correlation() {
    return fields.at(2);
  }

  Field body(int index) {
    return fields.at(3 + index);
  }

  /** Returns the content of an error, which may be a rejection with details for the codec. */
  ShardbusException error(Codec codec) {
    return body(0).number() == ErrorCode.INVALID_ARGUMENT.number()
        && body(2).value().isBinaryValue()
        ? RejectedException.received(body(1).text(), body(2).bytes(), codec, cause()) : error();
  }

  /** Returns the content of an error, REJECT or NO_SESSION. */
  ShardbusException error() {
    return kind == Wire.ERROR
        ? new ShardbusException((int) body(0).number(), body(1).text(), retryAfter(), cause())
        : new ShardbusException((int) body(0).get("code").number(), body(0).get("text").text());
  }

  private String cause() {
    int length = body(3).value().isStringValue() ? body(3).bytes().length : 0;
    return length > 0 && length <= CAUSE_BYTES ? body(3).text() : null;
  }

  private Duration retryAfter() {
    Value advice = body(2).value();
    double ms = advice.isIntegerValue() ? advice.asIntegerValue().toDouble() : -1;
    return body(0).number() == ErrorCode.OVERLOADED.number() && ms >= 0 && ms <= Wire.TIME_LEFT_MS
        ? Duration.ofMillis((long) ms) : null;
  }
}
