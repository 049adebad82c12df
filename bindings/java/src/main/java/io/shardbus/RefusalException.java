package io.shardbus;

/**
 * Thrown by a handler to choose its caller's error; any other exception arrives as HANDLER_FAILED.
 * Throw it before changing state, which only a durable entity rolls back.
 */
public final class RefusalException extends ShardbusException {
  private static final long serialVersionUID = 1;

  /** Creates a refusal with the code and text that the caller gets. */
  public RefusalException(ErrorCode code, String text) {
    super((int) Checks.range("the error code", code.number(), 1, 65_535), text);
  }
}
