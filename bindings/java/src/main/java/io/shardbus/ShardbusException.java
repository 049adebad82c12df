package io.shardbus;

/** An error from a node, an entity or this library. Switch on {@link #code()}. */
public class ShardbusException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final int number;
  private final String text;

  /** Creates an error; the text says what went wrong and what to do about it. */
  public ShardbusException(ErrorCode code, String text) {
    this(code.number(), text);
  }

  ShardbusException(ErrorCode code, String text, Throwable cause) {
    this(code, text);
    initCause(cause);
  }

  ShardbusException(int number, String text) {
    super(ErrorCode.of(number).wireName() + ": " + text);
    this.number = number;
    this.text = text;
  }

  /** Returns the kind of error, with its retry advice and whether the effect may exist. */
  public ErrorCode code() {
    return ErrorCode.of(number);
  }

  /** Returns the code on the wire, also one that this version does not know. */
  public int number() {
    return number;
  }

  /** Returns the message without the name of the code. */
  public String text() {
    return text;
  }
}
