package io.shardbus;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.msgpack.value.ValueFactory;

/** Checks the codec against the project's wire vectors. */
class WireTest {
  private static final Path VECTORS = Path.of(System.getProperty("shardbus.vectors"));
  private static final HexFormat HEX = HexFormat.of();
  private static final byte[] CART = "cart-42".getBytes(UTF_8);

  private static JsonNode vectors(String file) throws IOException {
    return new ObjectMapper().readTree(VECTORS.resolve(file + ".json").toFile());
  }

  private static byte[] vector(String file, String name) throws IOException {
    for (JsonNode vector : vectors("valid/" + file)) {
      if (vector.get("name").asText().equals(name)) {
        return HEX.parseHex(vector.get("hex").asText());
      }
    }
    throw new AssertionError("no vector " + name);
  }

  private static Envelope read(String file, String name) throws IOException {
    return Envelope.split(vector(file, name)).get(0);
  }

  @Test
  void splitsFrameOfAllValidVectors() throws IOException {
    ByteArrayOutputStream frame = new ByteArrayOutputStream();
    List<String> expected = new ArrayList<>();
    for (String file : "durable lifecycle messages pressure replies session transfer".split(" ")) {
      for (JsonNode vector : vectors("valid/" + file)) {
        byte[] bytes = HEX.parseHex(vector.get("hex").asText());
        frame.writeBytes(bytes);
        expected.add(vector.get("envelope").get(0) + "/" + bytes.length);
      }
    }
    assertEquals(expected,
        Envelope.split(frame.toByteArray()).stream().map(e -> e.kind() + "/" + e.size()).toList());
  }

  @Test
  void refusesDamagedMessagePack() throws IOException {
    JsonNode refused = vectors("refused/msgpack");
    assertFalse(refused.isEmpty());
    for (JsonNode vector : refused) {
      byte[] frame = HEX.parseHex(vector.get("hex").asText());
      assertEquals(ErrorCode.MALFORMED, assertThrows(
          ShardbusException.class, () -> Envelope.split(frame), vector.toString()).code());
    }
  }

  @Test
  void encodesCalls() throws IOException {
    byte[] ask = vector("messages", "ask");
    byte[] tell = vector("messages", "tell: headers");
    ask[2] = 1; // the greeted flag
    tell[2] = 1;
    assertArrayEquals(ask, Wire.message(
        7L, new Message("counter", CART, "get", Map.of(), HEX.parseHex("c0")), 5000));
    assertArrayEquals(tell, Wire.message(null, new Message(
        "counter", CART, "add", Map.of("op", "u-1"), HEX.parseHex("81a6616d6f756e7403")), 0));
  }

  @Test
  void encodesAnswers() throws IOException {
    Envelope reply = read("replies", "reply: to a port");
    assertArrayEquals(vector("replies", "reply: to a port"),
        Wire.reply(reply.correlation().value(), reply.body(0).bytes()));
    assertArrayEquals(
        vector("replies", "error"), Wire.error(ValueFactory.newInteger(7), 3, "gett"));
    assertEquals("€".repeat(341), Wire.shorten("€".repeat(400)));
  }

  @Test
  void readsAnswers() throws IOException {
    assertArrayEquals(new byte[] {3}, read("replies", "reply: payload as str").body(0).bytes());
    assertArrayEquals(new byte[0], read("replies", "reply: payload left out").body(0).bytes());
    ShardbusException later = read("replies", "error: text left out").error();
    assertEquals(999, later.number());
    assertEquals(ErrorCode.UNKNOWN, later.code());
    assertEquals(ErrorCode.CLUSTER_MISMATCH, read("session", "reject").error().code());
  }

  @Test
  void readsWelcome() throws IOException {
    assertEquals(new Welcome(8446744073709551L, "node-a", 1024, 4 << 20, 1 << 20, 1024,
        Wire.PAYLOAD_BYTES, 2000, 0, List.of()), Welcome.of(read("session", "welcome").body(0)));
  }

  @Test
  void readsTurns() throws IOException {
    Turn invoke = new Turn(read("lifecycle", "invoke"), null);
    assertEquals(List.of(7L, 3L, "cart"), List.of(invoke.number, invoke.activation, invoke.type));
    assertEquals(List.of("add", "add"), invoke.calls.stream().map(Turn.Request::method).toList());
    assertTrue(invoke.isChained());
    assertEquals(Turn.RESUME, new Turn(read("transfer", "activate: resume"), null).mode);
    assertEquals(StopReason.IDLE, new Turn(read("lifecycle", "deactivate"), null).reason);
    Turn keep = new Turn(read("transfer", "deactivate: keep"), null);
    assertTrue(keep.keep);
    assertEquals(256 << 20, keep.stateLimit);
  }

  @Test
  void refusesTellsOnlyToOverflowingEntities() throws IOException {
    Pressure pressure = new Pressure();
    pressure.replace(read("pressure", "pressure").body(0).items());
    pressure.check(new Message("user", CART, "add", Map.of(), CART));
    Message tell = new Message("cart", CART, "add", Map.of(), CART);
    assertEquals(ErrorCode.OVERLOADED,
        assertThrows(ShardbusException.class, () -> pressure.check(tell)).code());
  }
}
