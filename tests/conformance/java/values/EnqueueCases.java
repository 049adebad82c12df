package io.shardbus;

import static io.shardbus.Cases.equal;
import static io.shardbus.ScriptedNode.error;
import static io.shardbus.ScriptedNode.result;

import java.util.List;

/** A stored tell is an ask to a reserved type, and leaves in the order of the calls. */
final class EnqueueCases {
  public static void storedTellIsRetriedUnderItsOperationId() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      final var stored = node.client(100).entity("cart", "ann").withOperation("once")
          .withRetry(RetryPolicy.DEFAULT).enqueue("add", 5);
      node.first.refuse(node.first.expect(Wire.ASK), ErrorCode.TIMEOUT, "");
      Envelope check = node.first.expect(Wire.ASK);
      equal("$enqueue", Field.parse(check.body(8).bytes()).get("type").text());
      node.first.reply(check, true);
      Envelope ask = node.first.expect(Wire.ASK);
      equal(List.of("$enqueue", "ann", "add", "once"), List.of(ask.body(0).text(),
          ask.body(1).text(), ask.body(2).text(), ask.body(7).get("op").text()));
      equal(Wire.array("cart", new byte[] {5}), ask.body(8).bytes());
      node.first.reply(ask, null);
      equal(null, result(stored));
    }
  }

  public static void storedTellRecognisesOldNodeByItsFeatures() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      var stored = node.client(100, "enqueue").entity("t", "").enqueue("m", null);
      node.first.refuse(node.first.expect(Wire.ASK), ErrorCode.NO_SUCH_TYPE, "");
      equal(ErrorCode.VERSION_MISMATCH, error(stored).code());
      stored = node.client(100).entity("t", "").enqueue("m", null);
      node.first.refuse(node.first.expect(Wire.ASK), ErrorCode.NO_SUCH_TYPE, "");
      equal(ErrorCode.NO_SUCH_TYPE, error(stored).code());
    }
  }

  public static void storedTellMustFitTogetherWithItsType() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      EntityRef entity = node.client(100).entity("t".repeat(Wire.TYPE_BYTES), "");
      int largest = Wire.PAYLOAD_BYTES - 77;
      equal(ErrorCode.TOO_LARGE, error(entity.enqueue("m", new byte[largest + 1])).code());
      entity.enqueue("m", new byte[largest]);
      equal(Wire.PAYLOAD_BYTES, node.first.expect(Wire.ASK).body(8).bytes().length);
    }
  }

  public static void storedTellsKeepTheirOrderAtTheLimitOfOpenAsks() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      EntityRef entity = node.worker(1).entity("t", "");
      for (int index = 0; index < 40; index++) {
        entity.enqueue(index < 30 ? "add" : "pay", index);
      }
      node.first.send(Wire.envelope(Wire.CREDIT, 100, 1 << 30));
      for (byte index = 0; index < 40; index++) {
        Envelope ask = node.first.expect(Wire.ASK);
        equal(index, Field.parse(ask.body(8).bytes()).at(1).bytes()[0]);
        node.first.reply(ask, null);
      }
    }
  }
}
