package io.shardbus;

import com.fasterxml.jackson.core.type.TypeReference;
import java.lang.reflect.Type;

/**
 * An application's own error. A handler throws or returns it, and the caller's future fails with an
 * equal one. It rolls a durable entity back, and is neither retried nor logged.
 */
public final class RejectedException extends ShardbusException {
  private static final long serialVersionUID = 1;
  private static final int NAME_BYTES = 128;
  private static final int DETAILS_BYTES = 65_536;

  /** For a rejection that no client has received. It is built on first use. */
  private static final class Fallback {
    static final Codec CODEC = new Codec(mapper -> {});
  }

  private final transient Object given;
  private final byte[] received; // or null; passed on unchanged
  private final transient Codec codec;

  /** Creates a rejection without details. */
  public RejectedException(String reason) {
    this(reason, null);
  }

  /**
   * Creates a rejection.
   *
   * @param reason 1 to 128 bytes of UTF-8 without control characters
   * @param details like a payload, but at most 64 KiB; otherwise the handler fails
   */
  public RejectedException(String reason, Object details) {
    this(reason, details, null, null, null);
    Checks.text("the rejection's name", reason, 1, NAME_BYTES);
    Checks.require(reason.chars().noneMatch(Character::isISOControl),
        "the rejection's name \"" + reason + "\" has a control character; leave it out");
  }

  private RejectedException(
      String reason, Object given, byte[] received, Codec codec, String cause) {
    super(ErrorCode.REJECTED.number(), reason, null, cause);
    this.given = given;
    this.received = received;
    this.codec = codec;
  }

  static RejectedException received(String reason, byte[] details, Codec codec, String cause) {
    return new RejectedException(reason, null, details, codec, cause);
  }

  /** Returns the name that the handler chose, such as "seat_taken". */
  public String reason() {
    return text();
  }

  /** Returns the details as maps, lists and scalars, or null if there are none. */
  public Object details() {
    return decode(Object.class);
  }

  /** Decodes the details as a reply is decoded, or throws DECODE_FAILED. */
  public <D> D details(Class<D> type) {
    return decode(type);
  }

  /** As {@link #details(Class)}, for a generic type. */
  public <D> D details(TypeReference<D> type) {
    return decode(type.getType());
  }

  private <D> D decode(Type type) {
    Codec reader = codec == null ? Fallback.CODEC : codec;
    return reader.decode(packedDetails(reader), type);
  }

  byte[] packedDetails(Codec writer) {
    byte[] packed = received == null ? writer.encode(given) : received;
    if (packed.length > DETAILS_BYTES) {
      throw new ShardbusException(ErrorCode.TOO_LARGE, "the details of " + reason() + " have "
          + packed.length + " bytes, limit " + DETAILS_BYTES + "; send less");
    }
    return packed;
  }
}
