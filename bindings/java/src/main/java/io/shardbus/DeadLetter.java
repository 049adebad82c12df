package io.shardbus;

import com.fasterxml.jackson.core.type.TypeReference;
import java.lang.reflect.Type;
import java.util.Arrays;
import org.msgpack.value.Value;

/** A stored message that was given up. Immutable. */
public final class DeadLetter {
  /** The method under which {@link EntityType#onDeadLetter} gets its messages. */
  static final String METHOD = "on_dead_letter";

  private final EntityAddress target;
  private final String method;
  private final ErrorCode error;
  private final String text;
  private final byte[] payload; // null if it was left out
  private final Codec codec;

  private DeadLetter(Field notice, Codec codec) {
    notice.expect(!notice.get("type").isNil(), "a map with the key type");
    target = new EntityAddress(notice.get("type").text(), notice.get("id").bytes());
    method = notice.get("method").text();
    String name = notice.get("error").text();
    error = Arrays.stream(ErrorCode.values()).filter(code -> code.wireName().equals(name))
        .findAny().orElse(ErrorCode.UNKNOWN);
    text = notice.get("text").text();
    payload = notice.get("payload").isNil() ? null : notice.get("payload").bytes();
    this.codec = codec;
  }

  /** Jackson does not read the notice, since the application may have configured it. */
  static DeadLetter read(byte[] notice, Codec codec) {
    try {
      return new DeadLetter(new Field(codec.decode(notice, Value.class)), codec);
    } catch (ShardbusException e) {
      throw new ShardbusException(ErrorCode.DECODE_FAILED,
          "the payload is not a dead letter; leave this method to the node", e);
    }
  }

  /** Returns the entity that the message was going to. */
  public EntityAddress target() {
    return target;
  }

  /** Returns the method that it was for. */
  public String method() {
    return method;
  }

  /** Returns the code of the last failure. */
  public ErrorCode error() {
    return error;
  }

  /** Describes the last failure. For REJECTED, this is the rejection's name. */
  public String text() {
    return text;
  }

  /** Returns false if the payload was left out, because it has more than 512 KiB. */
  public boolean hasPayload() {
    return payload != null;
  }

  /** Decodes the payload. Throws DECODE_FAILED, or TOO_LARGE if it was left out. */
  public <P> P payload(Class<P> type) {
    return decode(type);
  }

  /** As {@link #payload(Class)}, for a generic type. */
  public <P> P payload(TypeReference<P> type) {
    return decode(type.getType());
  }

  @Override
  public String toString() {
    return method + " of " + target + ": " + error.wireName() + ": " + text;
  }

  private <P> P decode(Type type) {
    if (payload == null) {
      throw new ShardbusException(ErrorCode.TOO_LARGE, "the payload for " + method
          + " has more than 512 KiB; read it with shardbusctl dead-letters");
    }
    return codec.decode(payload, type);
  }
}
