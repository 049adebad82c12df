package io.shardbus;

import java.util.Map;

/** A tell or ask before it is encoded. The origin is null outside handlers. */
record Message(String type, byte[] id, String method, Map<String, Object> headers, byte[] payload,
    Origin origin) {
  /** The session in which the header {@code $act} names the sender. */
  record Origin(Session session, long activation, boolean durable) {}

  Message(String type, byte[] id, String method, Map<String, Object> headers, byte[] payload) {
    this(type, id, method, headers, payload, null);
  }

  /**
   * Removes an activation number of an earlier session. Returns false for a durable sender, whose
   * message may reveal changes that were never committed.
   */
  boolean adaptTo(Session session) {
    if (origin == null || origin.session() == session) {
      return true;
    }
    headers.remove("$act");
    return !origin.durable();
  }

  int size() {
    return id.length + payload.length;
  }
}
