package io.shardbus;

import java.time.Duration;

/**
 * Repeats an ask under one operation id, so that it takes effect at most once. The ask's timeout
 * covers all attempts, and later messages may overtake a repeat.
 *
 * @param maxAttempts including the first
 * @param attemptTimeout for one attempt, or null for all the time that is left
 * @param backoff the first pause; it doubles, with jitter
 * @param backoffMax the longest pause
 */
public record RetryPolicy(
    int maxAttempts, Duration attemptTimeout, Duration backoff, Duration backoffMax) {
  /** As many attempts as fit the timeout, 10 ms to 1 s apart. */
  public static final RetryPolicy DEFAULT =
      new RetryPolicy(Integer.MAX_VALUE, null, Duration.ofMillis(10), Duration.ofSeconds(1));

  /** Throws INVALID_ARGUMENT unless the count and all times are positive. */
  public RetryPolicy {
    Checks.range("maxAttempts", maxAttempts, 1, Integer.MAX_VALUE);
    Checks.millis("backoff", backoff, 1);
    Checks.millis("backoffMax", backoffMax, 1);
    if (attemptTimeout != null) {
      Checks.millis("attemptTimeout", attemptTimeout, 1);
    }
  }

  /** Returns this policy with a limit on attempts. */
  public RetryPolicy withMaxAttempts(int count) {
    return new RetryPolicy(count, attemptTimeout, backoff, backoffMax);
  }

  /** Returns this policy with a timeout for each attempt. */
  public RetryPolicy withAttemptTimeout(Duration timeout) {
    return new RetryPolicy(maxAttempts, timeout, backoff, backoffMax);
  }
}
