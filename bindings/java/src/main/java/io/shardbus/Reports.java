package io.shardbus;

import java.util.ArrayList;
import java.util.List;

/**
 * Joins reports and releases into few envelopes (lib/wire/SLOTS.md). A node without the slots
 * feature gets no times. I/O thread only.
 */
final class Reports {
  private static final int BYTES_MAX = 16 << 10;
  private static final int ENTRY_BYTES = 32; // at most, without the data

  private final Session session;
  private final boolean timed;
  private final int bytesMax;
  private final List<Object[]> ended = new ArrayList<>();
  private final List<Object[]> released = new ArrayList<>();
  private int bytes;

  Reports(Session session) {
    this.session = session;
    timed = session.welcome.hasSlots();
    bytesMax = Math.min(BYTES_MAX, session.welcome.payloadBytes());
  }

  void add(Turn turn, Report.Outcome outcome, byte[] data) {
    reserve(ENTRY_BYTES + (data == null ? 0 : data.length));
    ended.add(timed && turn.isInvoke()
        ? new Object[] {turn.number, outcome.ordinal(), data, turn.micros}
        : new Object[] {turn.number, outcome.ordinal(), data});
  }

  void release(Turn turn, long micros) {
    reserve(ENTRY_BYTES);
    released.add(new Object[] {turn.number, micros});
  }

  private void reserve(int more) {
    if (bytes + more > bytesMax) {
      flush();
    }
    bytes += more;
  }

  /** Call this before sending anything that must follow the reports so far. */
  void flush() {
    if (bytes > 0) {
      session.send(released.isEmpty() ? Wire.envelope(Wire.COMPLETED, ended)
          : Wire.envelope(Wire.COMPLETED, ended, released));
      ended.clear();
      released.clear();
      bytes = 0;
    }
  }
}
