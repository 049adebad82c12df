package io.shardbus;

import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.msgpack.value.Value;

/** A watch whose values are pages of events (lib/wire/EVENTS.md). */
record EventPages<E>(Link link, Watch<Value> watch, Class<E> eventType) {
  static final String FOLLOW = "$follow";
  static final String HISTORY = "$history";
  static final int LIMIT_MAX = 1000;

  EventPages {
    Objects.requireNonNull(eventType);
  }

  static boolean isReadBy(Call call) {
    try {
      return call.isWatch()
          && List.of(FOLLOW, HISTORY).contains(Field.parse(call.message().payload()).at(1).text());
    } catch (ShardbusException notFromWatch) {
      return false;
    }
  }

  CompletableFuture<List<CommittedEvent<byte[]>>> next() {
    return watch.next().thenApply(page -> new Field(page).at(1).items().stream()
        .map(row -> new CommittedEvent<>(row.at(0).number(), row.at(4).bytes(), row.at(1).text(),
            Instant.ofEpochMilli(row.at(2).number()), (int) row.at(3).number()))
        .toList());
  }

  /** Reads one page, and closes the watch. */
  CompletableFuture<List<CommittedEvent<E>>> first(long timeoutMs) {
    CompletableFuture<List<CommittedEvent<E>>> result = new CompletableFuture<>();
    next().completeOnTimeout(null, timeoutMs, TimeUnit.MILLISECONDS).whenComplete((page, error) -> {
      if (error != null) {
        result.completeExceptionally(Threads.unwrap(error));
      } else {
        ShardbusException late = page != null ? null : new ShardbusException(
            ErrorCode.TIMEOUT, "the events did not come in time; read them again");
        link.complete(result, late, () -> page.stream().map(this::decode).toList());
      }
    });
    result.whenComplete((page, error) -> watch.close());
    return result;
  }

  CommittedEvent<E> decode(CommittedEvent<byte[]> packed) {
    try {
      return new CommittedEvent<>(packed.revision(), read(packed.event()), packed.cursor(),
          packed.time(), packed.version());
    } catch (ShardbusException e) {
      throw new ShardbusException(
          ErrorCode.DECODE_FAILED, "event " + packed.revision() + ": " + e.text(), e);
    }
  }

  private E read(byte[] event) {
    try {
      return link.eventCodec().decode(event, eventType);
    } catch (ShardbusException mayBeNewer) {
      return link.eventCodec().decode(event, eventType, Source.NEWER_EVENT);
    }
  }
}
