package io.shardbus;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/** What a type declares, as the node needs it to compare releases (lib/wire/RELEASES.md). */
final class Description {
  private static final int BYTES_MAX = 63 << 10; // the node's own encoding may be a little longer

  private final Definition<?> type;
  private final Shapes stored;
  private final Shapes payloads;
  private final Shapes results;
  private int depth = Shapes.DEPTH_MAX;

  private Description(Definition<?> type, Codec storage, Codec messages) {
    this.type = type;
    stored = new Shapes(new Converters(storage, true, true));
    payloads = new Shapes(new Converters(messages, true, false));
    results = new Shapes(new Converters(messages, false, true));
  }

  /** Returns maps, lists and scalars, or null if even the names of the methods are too long. */
  static Map<String, Object> of(
      Definition<?> type, boolean portableKeys, Consumer<ObjectMapper> customizer) {
    // A mapper caches what it has looked up, so those that do the work are left alone.
    Codec storage = new Codec(type.storedPurpose(), customizer);
    Codec messages = new Codec(Purpose.MESSAGE, portableKeys || type.defined, customizer);
    return new Description(type, storage, messages).deepestThatFits();
  }

  private Map<String, Object> deepestThatFits() {
    for (; depth >= 0; depth--) {
      Map<String, Object> description = toMap();
      if (pack(description).length <= BYTES_MAX) {
        return description;
      }
    }
    return null;
  }

  static String toJson(
      List<EntityType<?>> types, boolean portableKeys, Consumer<ObjectMapper> customizer) {
    Map<String, Object> all = new TreeMap<>();
    for (Definition<?> type : types.stream().distinct().map(EntityType::seal).toList()) {
      Map<String, Object> description = of(type, portableKeys, customizer);
      if (description == null) {
        throw new ShardbusException(ErrorCode.TOO_LARGE,
            "the description of " + type.name + " exceeds " + BYTES_MAX + " bytes; split the type");
      }
      Checks.require(all.put(type.name, description) == null,
          "two types are named " + type.name + "; rename one");
    }
    return new ObjectMapper().valueToTree(all).toString();
  }

  static byte[] pack(Map<String, Object> description) {
    return new Packer().add(description).toBytes();
  }

  private Map<String, Object> toMap() {
    Map<String, Object> methods = new TreeMap<>();
    type.methods.forEach((name, method) -> methods.put(name, new TreeMap<>(Map.of(
        "parameters", parameters(method), "reply", reply(method), "flags", flags(name, method)))));
    Map<String, Object> whole = new TreeMap<>(Map.of(
        "version", type.version,
        "persistence", !type.durable ? "none" : type.eventType == null ? "state" : "events",
        "defined", type.defined,
        "open", methods.size() > Definition.LISTED_METHODS,
        "state", type.stateType == null ? Shapes.ANY : stored.of(type.stateType, true, depth),
        "events", type.eventType == null ? Shapes.ANY : events(),
        "view", results.of(type.viewType, false, depth),
        "methods", methods));
    if (!type.indexes.isEmpty()) {
      whole.put("indexes", type.indexes);
    }
    if (!type.subscriptions.isEmpty()) {
      whole.put("subscriptions", type.subscriptions);
    }
    EntityType.Upgrade upgrade = type.eventType == null ? type.upgradeState : type.upgradeEvent;
    if (type.defined && type.version > 1 && upgrade == null) {
      whole.put("upgrades", false);
    }
    return whole;
  }

  private Object events() {
    Object shape = stored.of(type.eventType, false, depth);
    return shape.equals(Shapes.ANY) || Shapes.isKind(shape, "union")
        ? shape : List.of("union", shape);
  }

  private Object parameters(Definition.Method<?> method) {
    Class<?> payload = method.payloadType();
    if (payload == DeadLetter.class || payload == SubscribedEvent.class
        || payload == SubscriptionNotice.class) {
      return Shapes.ANY;
    }
    if (payload == Void.class) {
      return type.defined ? List.of("union", "nil", List.of("record", "", List.of())) : Shapes.ANY;
    }
    Object shape = payloads.of(payload, false, depth);
    boolean mayBeMissing = type.defined ? needsNoKey(shape) : !payload.isPrimitive();
    return mayBeMissing ? Shapes.optional(shape) : shape;
  }

  private static boolean needsNoKey(Object shape) {
    return Shapes.isKind(shape, "record") && ((List<?>) ((List<?>) shape).get(2)).stream()
        .allMatch(field -> ((List<?>) field).get(2).equals(true));
  }

  private Object reply(Definition.Method<?> method) {
    return method.replyType() == Void.class
        ? "nil" : Shapes.optional(results.of(method.replyType(), false, depth));
  }

  private List<String> flags(String name, Definition.Method<?> method) {
    List<String> flags = new ArrayList<>();
    if (type.coalesced.contains(name)) {
      flags.add("coalesce");
    }
    if (method.readOnly()) {
      flags.add("read_only");
    }
    return flags;
  }
}
