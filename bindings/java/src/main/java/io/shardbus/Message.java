package io.shardbus;

import java.util.Map;
import java.util.function.BooleanSupplier;

/** A tell or ask before it is encoded. The origin is null outside handlers. */
record Message(String type, byte[] id, String method, Map<String, Object> headers, byte[] payload,
    Origin origin) {
  /** The session in which the header {@code $act} names the sender. */
  record Origin(Session session, long activation, boolean durable, BooleanSupplier discarded) {}

  Message(String type, byte[] id, String method, Map<String, Object> headers, byte[] payload) {
    this(type, id, method, headers, payload, null);
  }

  /**
   * Removes the numbers of an earlier session. Returns false for a durable sender that was not
   * handed off, whose message may reveal changes that were never committed.
   */
  boolean adaptTo(Session session) {
    if (origin == null || origin.session() == session) {
      return true;
    }
    headers.remove("$act");
    headers.remove("$chain");
    return !origin.durable()
        || origin.session().handshake.hasBegun() && !origin.discarded().getAsBoolean()
            && !origin.session().revoked.has(origin.activation());
  }

  int size() {
    return id.length + payload.length;
  }
}
