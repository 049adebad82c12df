package io.shardbus;

import static io.shardbus.Cases.equal;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import org.msgpack.value.Value;

/** Reads what 0.2.0 wrote. */
final class ReleasedCases {
  private static byte[] fixture(String name) throws IOException {
    Path file = Path.of(System.getProperty("shardbus.fixtures"), name + ".hex");
    return HexFormat.of().parseHex(Files.readString(file).replace("\n", ""));
  }

  static Client connect() throws InterruptedException {
    return Client.connect(Options.of(System.getProperty("shardbus.address"))
        .timeout(Duration.ofSeconds(60)).connectTimeout(Duration.ofSeconds(60)));
  }

  public static void releasedStateLoadsAndCanBeSavedAgain() throws IOException {
    var store = new Store<>(Store.type(Released.State.class, null).durable(), Released.MAPPER);
    equal(Released.STATE, store.recover(fixture("state")));
    equal(Released.STATE, store.recover(store.commit(Released.STATE)));
  }

  public static void releasedEventReplays() throws IOException {
    equal(Released.EVENT, Store.of(Store.type(Released.Event.class, null).durable()
        .events(Released.Event.class, AtomicReference::set)).recover(null, fixture("event")));
  }

  public static void releasedOperationMatchesItsRepeat() throws Exception {
    Value old = Field.parse(fixture("payload")).value();
    try (Client client = connect()) {
      EntityRef once = client.entity("echo", "released").withOperation("once");
      once.ask("echo", old, Value.class).join();
      for (EntityRef repeat : List.of(once, once.withRetry(RetryPolicy.DEFAULT))) {
        equal(old, repeat.ask("echo", Released.PAYLOAD, Value.class).join());
        equal(ErrorCode.OPERATION_CONFLICT, repeat.ask("echo", Map.of(1, 2), Value.class)
            .handle((reply, error) -> ((ShardbusException) error).code()).join());
      }
    }
  }
}
