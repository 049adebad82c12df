package io.shardbus;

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
        .map(EventDecoder::packed).toList());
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
    return link.eventDecoder().decode(packed, eventType);
  }
}
