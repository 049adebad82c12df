package io.shardbus;

import java.util.Map;

/** Selects a page for {@link EntityRef#history}. Immutable. */
public final class HistoryQuery {
  private static final int USUAL_LIMIT = 100;

  private final String direction;
  private final String position;
  private final int limit;

  private HistoryQuery(String direction, String position, int limit) {
    Checks.text("the position", position, 0, Wire.PAYLOAD_BYTES);
    this.direction = direction;
    this.position = position;
    this.limit = limit;
  }

  /** Reads forwards. The first event comes after 0. */
  public static HistoryQuery after(long revision) {
    return after(Long.toString(revision));
  }

  /** Reads forwards from an event's cursor, "oldest" or "now". */
  public static HistoryQuery after(String position) {
    return new HistoryQuery("after", position, USUAL_LIMIT);
  }

  /** Reads backwards, with the newest first. */
  public static HistoryQuery before(long revision) {
    return before(Long.toString(revision));
  }

  /** Reads backwards from an event's cursor, "oldest" or "now". */
  public static HistoryQuery before(String position) {
    return new HistoryQuery("before", position, USUAL_LIMIT);
  }

  /** Sets the most events of the page, up to 1,000; default 100. */
  public HistoryQuery limit(int events) {
    return new HistoryQuery(direction, position, events);
  }

  byte[] packed() {
    return new Packer().add(Map.of(direction, position, "limit", limit)).toBytes();
  }
}
