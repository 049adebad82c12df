package io.shardbus;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class SendQueueTest {
  @Test
  void cancelledAskFreesItsPlaceWithoutSession() {
    Capacity capacity = new Capacity(1, 1000);
    SendQueue queue = new SendQueue(capacity, null, Runnable::run);
    Message ask = new Message("show", new byte[0], "buy", Map.of(), new byte[0]);
    CompletableFuture<Void> result = new CompletableFuture<>();
    capacity.reserve(ask);
    queue.add(new Call(ask, 3_600_000, false, result, (reply, error) -> {}));
    queue.expire(0, () -> "no session");
    assertThrows(ShardbusException.class, () -> capacity.reserve(ask));
    result.cancel(false);
    queue.expire(1000, () -> "no session");
    assertDoesNotThrow(() -> capacity.reserve(ask));
  }
}
