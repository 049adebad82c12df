package io.shardbus;

import static io.shardbus.Cases.equal;
import static io.shardbus.ScriptedNode.error;

import java.util.Arrays;
import java.util.Optional;

/** Errors carry their cause as data, and nothing depends on their wording. */
final class CauseCases {
  public static void onlyValidCauseIsExposed() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      EntityRef entity = node.client(100).entity("t", "");
      for (Object extra : Arrays.asList(null, new byte[] {1})) { // the second is a rejection
        for (Object cause : Arrays.asList("no_worker", null, 7, "", "é".repeat(33), new byte[1])) {
          var ask = entity.ask("m", null, Void.class);
          node.first.send(Wire.array(Wire.ERROR, 0, node.first.expect(Wire.ASK).correlation()
              .value(), ErrorCode.INVALID_ARGUMENT.number(), "no", extra, cause));
          equal(Optional.ofNullable(cause).filter("no_worker"::equals), error(ask).causeCode());
        }
      }
    }
  }

  public static void closeKeepsTheCauseOfRefusedTell() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      Client client = node.client(100);
      node.first.send(Wire.envelope(Wire.ERROR, ErrorCode.EXPIRED.number(), "", null, "no_worker"))
          .expectNothing();
      equal(Optional.of("no_worker"), client.link.close(0).causeCode());
    }
  }

  public static void watchRecognisesOldNodeByItsFeatures() throws Exception {
    try (ScriptedNode node = new ScriptedNode()) {
      var read = node.client(100, "calls").entity("t", "").watch("m", null, Long.class).next();
      node.first.refuse(node.first.expect(Wire.ASK), ErrorCode.NO_SUCH_TYPE, "");
      equal(ErrorCode.VERSION_MISMATCH, error(read).code());
      read = node.client(100).entity("my$watch", "").watch("m", null, Long.class).next();
      node.first.refuse(node.first.expect(Wire.ASK), ErrorCode.NO_SUCH_TYPE, "my$watch");
      equal(ErrorCode.NO_SUCH_TYPE, error(read).code());
    }
  }
}
