package io.shardbus;

import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;

/**
 * A message on its way to a node. The other components are for asks only.
 *
 * @param deadline on the {@link Clock}
 * @param repeat whether an earlier attempt may have taken effect
 * @param result the application's future; once it is done, the ask need not be sent
 * @param done gets the reply or the error, once, usually on the I/O thread
 */
record Call(Message message, long deadline, boolean repeat, CompletableFuture<?> result,
    BiConsumer<byte[], ShardbusException> done) {
  static Call tell(Message message) {
    return new Call(message, Clock.NEVER, false, null, null);
  }

  boolean isTell() {
    return done == null;
  }

  /** False for a tell, and for the poll of a watch, which retains no credit at the node. */
  boolean isOrdinaryAsk() {
    return !isTell() && !isWatch();
  }

  boolean isWatch() {
    return message.type().equals(Wire.WATCH_TYPE);
  }

  void fail(ErrorCode code, String text) {
    done.accept(null, new ShardbusException(code, text));
  }
}
