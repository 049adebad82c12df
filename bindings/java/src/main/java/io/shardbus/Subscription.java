package io.shardbus;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Says whose events a type gets; see {@link EntityType#subscribe}. Immutable. A bad value throws
 * INVALID_ARGUMENT.
 */
public final class Subscription {
  final String source;
  private final Map<String, Object> options;

  private Subscription(String source, Map<String, Object> options) {
    this.source = source;
    this.options = options;
  }

  /** Sends all events of this type, from the first, to the receiver that has the source's id. */
  public static Subscription of(String sourceType) {
    Checks.text("the source type", sourceType, 1, Wire.TYPE_BYTES);
    return new Subscription(sourceType, Map.of("after", "0"));
  }

  /** Sets where each source begins: "0", "oldest" or "now". */
  public Subscription after(String position) {
    Checks.require(List.of("0", "oldest", "now").contains(position),
        "a subscription cannot begin after \"" + position + "\"; use \"0\", \"oldest\" or \"now\"");
    return with("after", position);
  }

  /** Sends the events of all sources to the one receiver with this id. */
  public Subscription to(String id) {
    Checks.text("the receiver's id", id, 0, Wire.ID_BYTES);
    return with("to", id);
  }

  /** Divides the sources among this many receivers, whose ids are "0", "1" and so on. */
  public Subscription buckets(int count) {
    return with("buckets", Checks.range("buckets", count, 1, 65_536));
  }

  /** Returns a new map of its keys in the description (lib/wire/SUBSCRIPTIONS.md). */
  Map<String, Object> options() {
    return new TreeMap<>(options);
  }

  private Subscription with(String key, Object value) {
    Map<String, Object> changed = options();
    changed.put(key, value);
    Checks.require(!changed.containsKey("to") || !changed.containsKey("buckets"),
        "the subscription to " + source + " has both to and buckets; remove one");
    return new Subscription(source, changed);
  }
}
