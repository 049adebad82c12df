package io.shardbus;

import java.time.Duration;
import java.util.Optional;

/** An error from a node, an entity or this library. Switch on {@link #code()}. */
public class ShardbusException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final int number;
  private final String text;
  private final Duration retryAfter; // or null
  private final String causeCode; // or null

  /** Creates an error; the text says what went wrong and what to do about it. */
  public ShardbusException(ErrorCode code, String text) {
    this(code.number(), text);
  }

  ShardbusException(ErrorCode code, String text, Throwable cause) {
    this(code, text);
    initCause(cause);
  }

  ShardbusException(int number, String text) {
    this(number, text, null, null);
  }

  ShardbusException(int number, String text, Duration retryAfter, String causeCode) {
    super(ErrorCode.of(number).wireName() + ": " + text);
    this.number = number;
    this.text = text;
    this.retryAfter = retryAfter;
    this.causeCode = causeCode;
  }

  /** Returns an equal error with the stack of the calling thread. */
  static ShardbusException copyOf(ShardbusException error) {
    return new ShardbusException(error.number, error.text, error.retryAfter, error.causeCode);
  }

  /** Returns the kind of error, with its retry advice and whether the effect may exist. */
  public ErrorCode code() {
    return ErrorCode.of(number);
  }

  /** Returns the code on the wire, also one that this version does not know. */
  public int number() {
    return number;
  }

  /** Returns how long to wait before trying again, if a node said so with OVERLOADED. */
  public Optional<Duration> retryAfter() {
    return Optional.ofNullable(retryAfter);
  }

  /** Returns the cause that a node named, such as "no_worker". Unlike the text, it is stable. */
  public Optional<String> causeCode() {
    return Optional.ofNullable(causeCode);
  }

  /** Returns the message without the name of the code. */
  public String text() {
    return text;
  }
}
