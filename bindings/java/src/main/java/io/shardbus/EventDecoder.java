package io.shardbus;

import java.time.Instant;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Decodes stored events for followers and subscribers. Thread-safe. */
final class EventDecoder {
  private final Codec codec;
  private final Map<Class<?>, EventForms> forms = new ConcurrentHashMap<>();

  EventDecoder(Codec codec) {
    this.codec = codec;
  }

  /** Reads an event of a page (lib/wire/EVENTS.md). */
  static CommittedEvent<byte[]> packed(Field row) {
    return new CommittedEvent<>(row.at(0).number(), row.at(4).bytes(), row.at(1).text(),
        Instant.ofEpochMilli(row.at(2).number()), (int) row.at(3).number());
  }

  <E> CommittedEvent<E> decode(CommittedEvent<byte[]> packed, Class<E> eventType) {
    try {
      return new CommittedEvent<>(packed.revision(), read(packed.event(), eventType),
          packed.cursor(), packed.time(), packed.version());
    } catch (ShardbusException e) {
      throw new ShardbusException(
          ErrorCode.DECODE_FAILED, "event " + packed.revision() + ": " + e.text(), e);
    }
  }

  private <E> E read(byte[] stored, Class<E> eventType) {
    byte[] event =
        forms.computeIfAbsent(eventType, type -> EventForms.of(type, codec)).inOwnForm(stored);
    try {
      return codec.decode(event, eventType);
    } catch (ShardbusException mayBeNewer) {
      return codec.decode(event, eventType, Source.NEWER_EVENT);
    }
  }
}
