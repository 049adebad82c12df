package io.shardbus;

import java.time.Instant;

/**
 * What a subscriber gets: the parts of a {@link CommittedEvent}, and where it comes from.
 *
 * @param source the entity that emitted it
 */
public record SubscribedEvent<E>(
    long revision, E event, String cursor, Instant time, int version, EntityAddress source) {
  static <E> SubscribedEvent<E> read(
      byte[] payload, String sourceType, Class<E> eventType, EventDecoder events) {
    CommittedEvent<byte[]> packed;
    EntityAddress source;
    try {
      Field row = Field.parse(payload);
      row.expect(!row.at(5).isNil(), "a source");
      packed = EventDecoder.packed(row);
      source = new EntityAddress(sourceType, row.at(5).bytes());
    } catch (ShardbusException e) {
      throw new ShardbusException(ErrorCode.DECODE_FAILED,
          "the payload is not an event of a subscription; leave this method to the node", e);
    }
    return new SubscribedEvent<>(packed.revision(), events.decode(packed, eventType).event(),
        packed.cursor(), packed.time(), packed.version(), source);
  }
}
