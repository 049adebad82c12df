package io.shardbus;

import java.util.Map;

/** A tell or ask before it is encoded. */
record Message(String type, byte[] id, String method, Map<String, Object> headers, byte[] payload) {
  int size() {
    return id.length + payload.length;
  }
}
