package io.shardbus;

import java.util.List;
import java.util.Map;

/** How a worker differs from a client, whose behaviour is the default. Called on the I/O thread. */
interface Role {
  Role CLIENT = new Role() {};

  default boolean isWorker() {
    return false;
  }

  default boolean hasDefinedTypes() {
    return false;
  }

  /** Returns the keys of HELLO that depend on the role. */
  default Map<String, Object> hello() {
    return Map.of("role", "client", "features", List.of("lifecycle", "calls", "close", "enqueue"));
  }

  /** Throws if the node is unsuitable. */
  default void check(Welcome welcome) {}

  default void opened(Link link, Session session) {}

  /** Gets every envelope, also of a session that is closing. */
  default void received(Session session, Envelope envelope) {}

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

  /** Comes when the latest session ends or begins to close. */
  default void closed() {}

  /** Comes while the role is leaving, and no node can give it work. Also when the link ends. */
  default void detached() {}

  /** Returns whether the role wants no further session. */
  default boolean isLeaving() {
    return false;
  }
}
