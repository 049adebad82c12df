package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;

/** Validates arguments. Every failure is INVALID_ARGUMENT. */
final class Checks {
  static final Duration YEAR = Duration.ofDays(365);

  private Checks() {}

  static void require(boolean holds, String problem) {
    if (!holds) {
      throw invalid(problem);
    }
  }

  static ShardbusException invalid(String problem) {
    return new ShardbusException(ErrorCode.INVALID_ARGUMENT, problem);
  }

  static long range(String what, long value, long min, long max) {
    if (value < min || value > max) {
      throw invalid(what + " is " + value + "; use " + min + " to " + max);
    }
    return value;
  }

  /** Returns a copy of the bytes. */
  static byte[] bytes(String what, byte[] value, int min, int max) {
    if (value.length < min || value.length > max) {
      throw invalid(what + " has " + value.length + " bytes; use " + min + " to " + max);
    }
    return value.clone();
  }

  /** Returns the text as UTF-8. */
  static byte[] text(String what, String value, int min, int max) {
    byte[] bytes = value.getBytes(UTF_8);
    if (!new String(bytes, UTF_8).equals(value)) {
      throw invalid(what + " has an unpaired surrogate; use valid Unicode");
    }
    return bytes(what, bytes, min, max);
  }

  /** Rounds up, since 0 often means never. */
  static long millis(String what, Duration value, long min) {
    return millis(what, value, min, YEAR);
  }

  static long millis(String what, Duration value, long min, Duration max) {
    if (value.isNegative() || value.compareTo(max) > 0 || min > 0 && value.isZero()) {
      throw invalid(what + " is " + value + "; use " + min + " ms to " + max.toDays() + " days");
    }
    return value.plusNanos(999_999).toMillis();
  }
}
