package io.shardbus;

import static io.shardbus.Cases.equal;

import java.util.Map;
import java.util.Set;
import org.msgpack.jackson.dataformat.ExtensionTypeCustomDeserializers;
import org.msgpack.jackson.dataformat.MessagePackFactory;

/** Singletons, and what takes another path on the older Jacksons of java_guest_test.py. */
final class GuestCases {
  sealed interface Status {}

  static final class Open implements Status {
    static final Open INSTANCE = new Open();

    private Open() {}
  }

  static final class Counter {
    static final Counter INSTANCE = new Counter();

    int count;

    private Counter() {}
  }

  record Door(Status status, Open open) {}

  record Seat(int row) {}

  record Plans(Set<Map<Seat, String>> all) {}

  public static void singletonComesBackAsItself() {
    Door door = new Door(Open.INSTANCE, Open.INSTANCE);
    equal(door, Store.roundTrip(door));
  }

  public static void classWithFieldsIsNoSingleton() {
    Counter counter = new Counter();
    counter.count = 3;
    equal(3, Store.roundTrip(counter).count);
  }

  public static void setHoldsMapsWhoseKeysHaveNoOrder() {
    Plans plans = new Plans(Set.of(Map.of(new Seat(1), "a", new Seat(2), "b"), Map.of()));
    equal(plans, Store.roundTrip(plans));
  }

  public static void registeredExtensionIsRead() {
    var readers = new ExtensionTypeCustomDeserializers();
    readers.addCustomDeser((byte) 7, data -> new Seat(data[0]));
    Codec codec = new Codec(
        mapper -> ((MessagePackFactory) mapper.getFactory()).setExtTypeCustomDesers(readers));
    equal(new Seat(5), codec.decode(new byte[] {(byte) 0xd4, 7, 5}, Object.class));
  }
}
