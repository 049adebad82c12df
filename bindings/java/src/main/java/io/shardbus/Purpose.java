package io.shardbus;

/** What a {@link Codec} is for. */
enum Purpose {
  /** Payloads and replies. */
  MESSAGE,
  /** A payload with the caller's operation id, in which even ordered sets are sorted. */
  OPERATION,
  /** A payload as 0.2.0 wrote it, to match an operation id that was stored then. */
  OLD_OPERATION,
  /** States and events: all fields count, also private ones, and getters do not. */
  STATE,
  /** The same for a type with {@link EntityType#strictState}. */
  STRICT_STATE;

  boolean isStored() {
    return this == STATE || this == STRICT_STATE;
  }
}
