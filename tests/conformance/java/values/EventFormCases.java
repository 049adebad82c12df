package io.shardbus;

import static io.shardbus.Cases.equal;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.time.Instant;
import java.util.HexFormat;

/** Followers and subscribers read the forms in which other languages store events. */
final class EventFormCases {
  private static final EventDecoder DECODER =
      new EventDecoder(new Codec(Purpose.STATE, Codec.UNCHANGED));

  sealed interface Event {}

  record Paid(int amount) implements Event {}

  record Moved(int row, int column) implements Event {}

  record Stamped(Instant at) implements Event {}

  record Opened(String owner) implements Event {}

  record Closed(String owner) implements Event {}

  record Cleared() implements Event {}

  interface Alone {
    record Paid(int amount) {}
  }

  private static void check(JsonNode vector, Class<?> type) {
    byte[] data = HexFormat.of().parseHex(vector.get("hex").asText());
    String shown;
    try {
      Object event = DECODER.decode(new CommittedEvent<>(1, data, "", null, 1), type).event();
      shown = event instanceof Stamped stamped ? "Stamped " + stamped.at().toEpochMilli()
          : event.toString().replaceAll("(\\[|, )\\w+=", " ").replace("]", "");
    } catch (ShardbusException e) {
      equal(ErrorCode.DECODE_FAILED, e.code());
      shown = "decode_failed";
    }
    String name = vector.get("name") + " as " + type.getName() + ": ";
    equal(name + vector.get("read").asText(), name + shown);
  }

  public static void eventsOfOtherLanguagesAreRead() throws Exception {
    JsonNode vectors = new ObjectMapper()
        .readTree(new File(System.getProperty("shardbus.vectors"),
            "../events/fixtures/forms.json"));
    equal(false, vectors.isEmpty());
    for (JsonNode vector : vectors) {
      check(vector, Event.class);
      if (vector.get("read").asText().startsWith("Paid")) {
        check(vector, Paid.class);
        check(vector, Alone.Paid.class);
      }
    }
  }
}
