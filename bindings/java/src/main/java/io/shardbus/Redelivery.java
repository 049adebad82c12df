package io.shardbus;

import java.time.Duration;
import java.util.List;

/**
 * Has a reminder or outbox message delivered again, with the same {@link Context#messageId}, if its
 * handler fails. A rejection is final. After the last attempt the message becomes a dead letter.
 *
 * @param maxAttempts including the first, up to 1,000,000
 * @param backoff the first pause; it doubles after each failure
 * @param maxBackoff the longest pause, up to a year
 */
public record Redelivery(int maxAttempts, Duration backoff, Duration maxBackoff) {
  /** Five attempts, with pauses from 100 ms to at most a minute. */
  public static final Redelivery DEFAULT =
      new Redelivery(5, Duration.ofMillis(100), Duration.ofMinutes(1));

  /** Throws INVALID_ARGUMENT for a value that is out of range. */
  public Redelivery {
    Checks.range("maxAttempts", maxAttempts, 1, 1_000_000);
    Checks.millis("backoff", backoff, 0);
    Checks.millis("maxBackoff", maxBackoff, 0);
    Checks.require(backoff.compareTo(maxBackoff) <= 0,
        "maxBackoff is " + maxBackoff + "; use at least the backoff, " + backoff);
  }

  /** Returns this policy with another number of attempts. */
  public Redelivery withMaxAttempts(int count) {
    return new Redelivery(count, backoff, maxBackoff);
  }

  /** Returns this policy with other pauses. */
  public Redelivery withBackoff(Duration first, Duration longest) {
    return new Redelivery(maxAttempts, first, longest);
  }

  /** Returns the form of lib/wire/WORKERS.md, in which the method "" stands for all others. */
  List<Object> encode(String method) {
    return List.of(method, maxAttempts, Checks.millis("backoff", backoff, 0),
        Checks.millis("maxBackoff", maxBackoff, 0));
  }
}
