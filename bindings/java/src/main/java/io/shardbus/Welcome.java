package io.shardbus;

import java.util.List;

/** What a node's WELCOME says about the session. */
record Welcome(long session, String node, long creditCount, long creditBytes, int frameBytes,
    int batch, int payloadBytes, long pingMs, long leaseMs, List<String> features) {
  static Welcome of(Field map) {
    Field limits = map.get("limits");
    return new Welcome(map.get("session").number(), map.get("node").at(0).text(),
        map.get("credit").at(0).number(), map.get("credit").at(1).number(),
        (int) limits.get("frame_bytes").number(1 << 20),
        (int) limits.get("batch").number(Wire.BATCH),
        (int) limits.get("payload_bytes").number(Wire.PAYLOAD_BYTES),
        map.get("ping_ms").number(0), map.get("worker_lease_ms").number(0),
        map.get("features").items().stream().map(Field::text).toList());
  }

  /** Whether the node has the feature of lib/wire/SLOTS.md. */
  boolean hasSlots() {
    return features.contains("slots");
  }

  /** Whether the node has the feature of lib/wire/CLOSE.md. */
  boolean hasClose() {
    return features.contains("close");
  }

  /** Whether the node has the feature of lib/wire/ENQUEUE.md. */
  boolean hasEnqueue() {
    return features.contains("enqueue");
  }

  /** Whether the node may end idle activations without a turn (lib/wire/DURABLE.md). */
  boolean hasDrop() {
    return features.contains("drop");
  }

  /** Whether the node has the feature of lib/wire/CALLS.md. */
  boolean hasCalls() {
    return features.contains("calls");
  }
}
