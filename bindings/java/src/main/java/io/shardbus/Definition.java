package io.shardbus;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;

/** The content of an {@link EntityType}, which fills it. It is fixed once a worker has it. */
final class Definition<E> {
  record Method<E>(Class<?> payloadType, Class<?> replyType, EntityType.Handler<E, Object> handler,
      boolean readOnly, CodeScan.Callback code) {}

  static final int LISTED_METHODS = 1024; // the most that HELLO takes
  private static final long DEFINED_IDLE_MS = 300_000;

  final String name;
  final Supplier<E> factory;
  final Map<String, Method<E>> methods = new TreeMap<>();
  final Map<String, Object> options = new HashMap<>(); // that only the node uses
  final Set<String> cancellable = new HashSet<>();
  final Set<String> coalesced = new HashSet<>();
  final Map<String, Redelivery> redelivery = new TreeMap<>(); // by method; "" for all others
  final Map<String, Map<String, Object>> subscriptions = new TreeMap<>(); // by source type
  // By method, for the payloads of subscriptions. They throw DECODE_FAILED.
  final Map<String, BiFunction<byte[], EventDecoder, Object>> decoders = new HashMap<>();
  final List<List<String>> indexes = new ArrayList<>();
  final List<CodeScan.Callback> constructionCode = new ArrayList<>();
  List<CodeScan.Callback> applyCode = List.of();
  List<CodeScan.Callback> activationCode = List.of();
  List<CodeScan.Callback> deactivationCode = List.of();
  int maxConcurrency;
  int shards = 256;
  String placement = "least-shards";
  String roles = "";
  boolean spreadZones;
  boolean defined;
  boolean durable;
  boolean staysInMemory;
  boolean restarts;
  boolean strictState;
  int version = 1;
  int snapshotEvery = 100;
  Class<?> stateType;
  Function<E, ?> save;
  BiConsumer<E, Object> load;
  Function<E, ?> view;
  Class<?> viewType = Object.class;
  Class<?> eventType;
  BiConsumer<E, Object> apply;
  EntityType.Upgrade upgradeState;
  EntityType.Upgrade upgradeEvent;
  EntityType.Handler<E, Void> onActivate;
  EntityType.Handler<E, StopReason> onDeactivate;

  Definition(String name, Supplier<E> factory) {
    this.name = name;
    this.factory = factory;
  }

  Purpose storedPurpose() {
    return strictState ? Purpose.STRICT_STATE : Purpose.STATE;
  }

  boolean needsStore() {
    return durable || options.containsKey("remember");
  }

  boolean needsDescription() {
    return defined || !subscriptions.isEmpty();
  }

  boolean hasDeadLetterHook() {
    return options.containsKey("on_dead_letter");
  }

  boolean onlyReads(Turn turn) {
    Method<E> method = turn.calls.isEmpty() ? null : methods.get(turn.calls.get(0).method());
    return method != null && method.readOnly();
  }

  List<Object> hosted() {
    return List.of(name, shards, placement, roles, spreadZones);
  }

  Map<String, Object> behaviour() {
    Map<String, Object> keys = new HashMap<>(options);
    // Passivation would discard a state in memory, and forget a remembered entity.
    if (defined && durable && !staysInMemory && !options.containsKey("remember")) {
      keys.putIfAbsent("idle_timeout_ms", DEFINED_IDLE_MS);
    }
    keys.put("on_failure", restarts ? 1 : 0);
    keys.put("max_concurrency", maxConcurrency);
    keys.put("version", version);
    if (onActivate != null) {
      keys.put("activation_hook", true);
    }
    if (onDeactivate != null) {
      keys.put("deactivation_hook", true);
    }
    if (methods.size() <= LISTED_METHODS) {
      keys.put("handlers", List.copyOf(methods.keySet()));
    }
    keys.put("redelivery", redelivery.entrySet().stream()
        .map(entry -> entry.getValue().encode(entry.getKey())).toList());
    if (durable) {
      keys.put("persistence", eventType == null ? 1 : 2);
    }
    keys.put("methods", methods.entrySet().stream().filter(entry -> entry.getValue().readOnly())
        .map(entry -> List.of(entry.getKey(), 1, 0, coalesced.contains(entry.getKey()))).toList());
    return keys;
  }
}
