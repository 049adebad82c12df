package io.shardbus;

import static io.shardbus.Cases.equal;

import java.time.Duration;
import java.util.Arrays;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Callers learn when to retry an ask that was refused for overload, and wait that long. */
final class OverloadCases {
  private static final long HOUR_MS = 3_600_000;

  private static FakeNode node() throws Exception {
    return new FakeNode(true, 1, EntityType.of("t", Object::new)
        .action("m", Void.class, (self, context, none) -> {}));
  }

  private static void refuse(FakeNode node, ErrorCode code, Object advice) {
    node.send(Wire.array(
        Wire.ERROR, 0, node.await(Wire.ASK).correlation().value(), code.number(), "no", advice));
  }

  private static CompletableFuture<?> ask(FakeNode node, RetryPolicy policy) {
    return node.worker.entity("t", "").withRetry(policy).ask("m", null, Void.class);
  }

  private static ShardbusException error(CompletableFuture<?> ask) throws Exception {
    return (ShardbusException) ask.handle((reply, error) -> error).get(30, TimeUnit.SECONDS);
  }

  public static void onlyValidTimeToRetryIsExposed() throws Exception {
    try (FakeNode node = node()) {
      for (Object advice : Arrays.asList(400, null, -1, "400", 24 * HOUR_MS + 1)) {
        CompletableFuture<?> ask = ask(node, null);
        refuse(node, ErrorCode.OVERLOADED, advice);
        equal(Optional.of(Duration.ofMillis(400)).filter(time -> Objects.equals(400, advice)),
            error(ask).retryAfter());
      }
    }
  }

  public static void retryEndsAtOnceIfTheAdviceExceedsItsTime() throws Exception {
    try (FakeNode node = node()) {
      final CompletableFuture<?> ask = ask(node, RetryPolicy.DEFAULT);
      refuse(node, ErrorCode.OVERLOADED, 1);
      refuse(node, ErrorCode.OVERLOADED, HOUR_MS);
      equal(ErrorCode.OVERLOADED, error(ask).code());
    }
  }

  public static void retryThatExpiresDoesNotHideTheOverload() throws Exception {
    try (FakeNode node = node()) {
      RetryPolicy twice = RetryPolicy.DEFAULT.withMaxAttempts(2);
      for (ErrorCode first : new ErrorCode[] {ErrorCode.OVERLOADED, ErrorCode.EXPIRED}) {
        final CompletableFuture<?> ask = ask(node, twice);
        refuse(node, first, 1);
        refuse(node, ErrorCode.EXPIRED, null);
        equal(first, error(ask).code());
      }
    }
  }

  public static void overloadDoesNotHideAnUncertainAttempt() throws Exception {
    try (FakeNode node = node()) {
      final CompletableFuture<?> ask = ask(node, RetryPolicy.DEFAULT);
      refuse(node, ErrorCode.TIMEOUT, null);
      node.send(Wire.reply(
          node.await(Wire.ASK).correlation().value(), node.worker.link.codec.encode(true)));
      refuse(node, ErrorCode.OVERLOADED, HOUR_MS);
      equal(ErrorCode.UNKNOWN_OUTCOME, error(ask).code());
    }
  }

  public static void watchWaitsAsAdvisedUntilItsClientCloses() throws Exception {
    CompletableFuture<?> read;
    try (FakeNode node = node()) {
      read = node.worker.entity("t", "").watch("m", null, Long.class).next();
      refuse(node, ErrorCode.OVERLOADED, HOUR_MS);
      ask(node, RetryPolicy.DEFAULT);
      refuse(node, ErrorCode.OVERLOADED, 200); // longer than a watch's usual pause
      equal("t", node.await(Wire.ASK).body(0).text());
    }
    equal(ErrorCode.STOPPED, error(read).code());
  }
}
