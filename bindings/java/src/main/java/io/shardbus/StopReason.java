package io.shardbus;

/** Why an entity is deactivated. */
public enum StopReason {
  /** It continues in another process, with its saved state. */
  MOVED,
  /** It got no message within the type's idle timeout. */
  IDLE,
  /** The type has too many active entities. */
  EVICTED,
  /** The entity or a caller asked for passivation. */
  REQUESTED,
  /** A handler failed, and the object is replaced. */
  FAILED;

  static StopReason of(long number) {
    return number < values().length ? values()[(int) number] : REQUESTED;
  }
}
