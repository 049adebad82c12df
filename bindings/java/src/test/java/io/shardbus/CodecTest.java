package io.shardbus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class CodecTest {
  sealed interface Event {}

  record Added(int amount) implements Event {}

  record Cleared() implements Event {}

  enum Colour { RED }

  record State(Map<Integer, String> names, Set<Colour> colours, List<Event> log, UUID id,
      BigDecimal price, BigInteger big, Long optional, double ratio, char letter, byte small) {}

  private final Codec codec = new Codec(mapper -> {});

  private void assertUndecodable(Object value, Class<?> type) {
    byte[] bytes = codec.encode(value);
    assertEquals(ErrorCode.DECODE_FAILED, assertThrows(
        ShardbusException.class, () -> codec.decode(bytes, type), value + " as " + type).code());
  }

  @Test
  void recordsSurvive() {
    State state = new State(Map.of(7, "größer 😀"), Set.of(Colour.RED),
        List.of(new Added(3), new Cleared()), UUID.randomUUID(),
        new BigDecimal("12345678901234567890.10"), new BigInteger("18446744073709551615"), null,
        0.1, 'x', (byte) -3);
    assertEquals(state, codec.decode(codec.encode(state), State.class));
    Codec stored = new Codec(Purpose.STATE, mapper -> {});
    assertEquals(state, stored.decode(stored.encode(state), State.class));
  }

  static final class Account {
    public long total;
    private long reserved;

    public long getFree() {
      return total - reserved;
    }
  }

  @Test
  void storedFieldsAreNeverDropped() {
    Codec stored = new Codec(Purpose.STATE, mapper -> {});
    Account account = new Account();
    account.reserved = 3;
    assertEquals(3, stored.<Account>decode(stored.encode(account), Account.class).reserved);
    for (Event event : List.of(new Added(3), new Cleared())) {
      assertEquals(event, stored.decode(stored.encode(event), Event.class));
    }
    byte[] reserved = codec.encode(Map.of("amount", 3, "$later", 1));
    assertEquals(new Added(3), stored.decode(reserved, Added.class));
    byte[] newer = codec.encode(new TreeMap<>(Map.of("a", 1, "amount", 3)));
    assertEquals(new Added(3), codec.decode(newer, Added.class));
    assertThrows(ShardbusException.class, () -> stored.decode(newer, Added.class));
  }

  @Test
  void sealedInterfacesNameTheirMember() {
    assertEquals(Map.of("$type", "Added", "amount", 3),
        codec.decode(codec.encode(new Added(3)), Object.class));
    byte[] untagged = codec.encode(Map.of("amount", 3));
    assertEquals(new Added(3), codec.decode(untagged, Added.class));
  }

  @Test
  void numbersAreNeverAltered() {
    assertUndecodable(1L << 32, Integer.class);
    assertUndecodable(Map.of("$type", "Added", "amount", 1L << 32), Event.class);
    assertUndecodable(new TreeMap<>(Map.of("amount", 1L << 32)), Added.class);
    assertUndecodable(BigInteger.ONE.shiftLeft(63), Long.class);
    assertUndecodable(1.5, Long.class);
    assertUndecodable(1e300, Float.class);
    assertUndecodable(null, long.class);
    assertUndecodable("5", Long.class);
    assertUndecodable(Map.of(), Added.class);
  }

  @Test
  void emptyPayloadIsNull() {
    assertNull(codec.decode(new byte[0], Added.class));
    assertNull(codec.decode(codec.encode(null), Object.class));
  }

  @Test
  void damagedPayloadsAreRefused() {
    for (String hex : List.of("c1", "dd7fffffff", "c67fffffff", "0101", "91".repeat(100_000))) {
      byte[] bytes = HexFormat.of().parseHex(hex);
      assertThrows(ShardbusException.class, () -> codec.decode(bytes, Object.class));
    }
  }
}
