package io.shardbus;

import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.BiConsumer;
import org.msgpack.core.MessagePack;

/** Applies a {@link RetryPolicy} to an ask that has an operation id. One step runs at a time. */
final class RetriedAsk {
  private final Link link;
  private final RetryPolicy policy;
  private final Call ask;
  private final IdSlot slot; // null if the id is not from the pool
  private final long began = Clock.now();
  private int attempts;
  private ShardbusException uncertain; // of an attempt that may have taken effect
  private ShardbusException overload;

  RetriedAsk(Link link, RetryPolicy policy, Call ask, IdSlot slot) {
    this.link = link;
    this.policy = policy;
    this.ask = ask;
    this.slot = slot;
  }

  void attempt() {
    if (uncertain != null) {
      // In place, so that EntityRef's resend in the old form has it too.
      ask.message().headers().put("$repeat", true);
    }
    send(ask.message(), (reply, error) -> {
      // A rejection settles earlier attempts too: had one succeeded, this would be its reply.
      if (error == null || error instanceof RejectedException) {
        if (slot != null && uncertain == null) { // an uncertain attempt may still arrive
          slot.release();
        }
        ask.done().accept(reply, error);
      } else {
        uncertain = error.code().mayHaveHappened() ? error : uncertain;
        overload = error.code() == ErrorCode.OVERLOADED ? error : overload;
        failed(error);
      }
    });
  }

  private void send(Message message, BiConsumer<byte[], ShardbusException> done) {
    long deadline = policy.attemptTimeout() == null ? ask.deadline() : Math.min(
        ask.deadline(), Clock.now() + Checks.millis("timeout", policy.attemptTimeout(), 1));
    link.ask(new Call(message, deadline, uncertain != null, ask.result(), done));
  }

  private void failed(ShardbusException error) {
    double backoff = Math.min(Math.scalb((double) policy.backoff().toMillis(), attempts++),
        policy.backoffMax().toMillis());
    long pause = Math.max(Pauses.advisedMs(error, ask.deadline()),
        1 + (long) (backoff * ThreadLocalRandom.current().nextDouble(0.5, 1)));
    // If a node has stopped, another may be up.
    boolean passing = error.code().retry() != ErrorCode.Retry.NO
        || error.code() == ErrorCode.STOPPED;
    if (passing && !link.isStopping() && !ask.result().isDone()
        && attempts < policy.maxAttempts() && Clock.now() + pause < ask.deadline()) {
      link.pauses.after(pause, uncertain == null ? this::attempt : this::checkDeduplication);
    } else {
      giveUp(error);
    }
  }

  private void checkDeduplication() {
    byte[] query = link.codec.encode(
        Map.of("since_ms", Clock.now() - began + 1, "type", ask.message().type()));
    send(new Message("$node", new byte[0], "deduplicates", Map.of(), query), (reply, error) -> {
      if (Arrays.equals(reply, new byte[] {MessagePack.Code.TRUE})) {
        attempt();
      } else if (error == null || error.code() == ErrorCode.NO_SUCH_METHOD) {
        giveUp(new ShardbusException(
            ErrorCode.CONFIG_MISMATCH, "a node cannot deduplicate; upgrade all nodes"));
      } else {
        failed(error);
      }
    });
  }

  // The last error must not claim that nothing happened if an earlier attempt may have.
  private void giveUp(ShardbusException latest) {
    // Waiting after an overload has used up the time, and only that error says when to try again.
    ShardbusException error =
        latest.code() == ErrorCode.EXPIRED && overload != null ? overload : latest;
    ShardbusException last = error;
    if (uncertain != null && !error.code().mayHaveHappened()) {
      String text = "an attempt may have taken effect (" + uncertain.getMessage()
          + "), and retrying ended with " + error.getMessage();
      last = new ShardbusException(ErrorCode.UNKNOWN_OUTCOME.number(), text, null,
          error.causeCode().orElse(null));
      last.initCause(error);
    }
    ask.done().accept(null, last);
  }
}
