package io.shardbus;

import java.util.List;
import java.util.Map;

/** How a worker differs from a client, whose behaviour is the default. Called on the I/O thread. */
interface Role {
  default boolean isWorker() {
    return false;
  }

  /** Returns the keys of HELLO that depend on the role. */
  default Map<String, Object> hello() {
    return Map.of("role", "client", "features", List.of("lifecycle", "calls"));
  }

  /** Throws if the node is unsuitable. */
  default void check(Welcome welcome) {}

  default void opened(Link link, Session session) {}

  /** Gets every envelope. */
  default void received(Envelope envelope) {}

  /** Comes in every round of an open session, before queued messages are sent. */
  default void tick(long now) {}

  /** Ends every round. Returns the most milliseconds until the next one. */
  default long tend(long now) {
    return Clock.NEVER;
  }

  /** Returns what this process has done to lose its session, or null. */
  default String explainEnd() {
    return null;
  }

  default void closed() {}

  /** Returns whether the role wants no further session. */
  default boolean isLeaving() {
    return false;
  }
}
