package io.shardbus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.HexFormat;
import org.junit.jupiter.api.Test;

class IdSlotTest {
  private static final HexFormat HEX = HexFormat.of();

  private static String name(IdSlot slot) {
    return HEX.formatHex(slot.id, 4, 16);
  }

  @Test
  void slotEndsBeforeItsNumberWraps() {
    IdSlot.discardAll();
    IdSlot slot = new IdSlot();
    String first = name(slot);
    for (int use = 0; use <= 65_535; use++) {
      assertEquals("ff736c31" + first + HEX.toHexDigits((short) use), HEX.formatHex(slot.id));
      slot.release();
      slot.release();
      slot = new IdSlot();
    }
    assertNotEquals(first, name(slot));
  }

  @Test
  void discardingIncludesRunningCalls() {
    IdSlot running = new IdSlot();
    assertTrue(IdSlot.isSlotId(running.id));
    IdSlot.discardAll();
    running.release();
    assertNotEquals(name(running), name(new IdSlot()));
  }
}
