package io.shardbus;

import java.util.Locale;

/** Says that the events of a source do not continue from the last one that was handled. */
public record SubscriptionNotice(Kind kind, EntityAddress source, long revision) {
  /** Why the notice was sent. */
  public enum Kind { ERASED, EXPIRED, CHANGED, REPLAYED }

  static SubscriptionNotice read(byte[] payload, String sourceType) {
    try {
      Field map = Field.parse(payload);
      return new SubscriptionNotice(Kind.valueOf(map.get("kind").text().toUpperCase(Locale.ROOT)),
          new EntityAddress(sourceType, map.get("source").bytes()), map.get("revision").number());
    } catch (ShardbusException | IllegalArgumentException e) {
      throw new ShardbusException(ErrorCode.DECODE_FAILED, "the payload is not a known notice ("
          + e.getMessage() + "); leave this method to the node, or upgrade the package", e);
    }
  }
}
