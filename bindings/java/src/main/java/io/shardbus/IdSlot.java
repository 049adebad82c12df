package io.shardbus;

import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * One call's hold on a slot from the process's pool (lib/wire/PROTOCOL.md, "Slot ids"). A slot that
 * is not released is never used again. Thread-safe.
 */
final class IdSlot {
  // A slot id needs $keep, and a node ignores a larger one.
  static final long MAX_KEEP_MS = 0xffffffffL;

  private static final int PREFIX = 0xff736c31;
  private static final int USE_OFFSET = 16;
  private static final int ID_BYTES = 18;
  private static final int LAST_USE = 65_535;
  private static final int MAX_IDLE = 65_536;
  private static final SecureRandom RANDOM = new SecureRandom();

  private static volatile Deque<byte[]> idle = new ArrayDeque<>(); // the next id of each slot

  final byte[] id;
  private final Deque<byte[]> pool = idle; // guards itself and the next field
  private boolean released;

  IdSlot() {
    byte[] next;
    synchronized (pool) {
      next = pool.poll();
    }
    if (next == null) {
      next = new byte[ID_BYTES];
      RANDOM.nextBytes(next);
      ByteBuffer.wrap(next).putInt(PREFIX).putShort(USE_OFFSET, (short) 0);
    }
    id = next;
  }

  /** Only for a call that has ended, and none of whose attempts can still arrive. */
  void release() {
    ByteBuffer next = ByteBuffer.wrap(id.clone());
    int use = Short.toUnsignedInt(next.getShort(USE_OFFSET));
    synchronized (pool) {
      if (!released && use < LAST_USE && pool.size() < MAX_IDLE) {
        pool.push(next.putShort(USE_OFFSET, (short) (use + 1)).array());
      }
      released = true;
    }
  }

  static boolean isSlotId(byte[] operation) {
    return operation.length == ID_BYTES && ByteBuffer.wrap(operation).getInt() == PREFIX;
  }

  /** Includes the slots of running calls, because those return to the old pool. */
  static void discardAll() {
    idle = new ArrayDeque<>();
  }
}
