package io.shardbus;

import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.lang.System.Logger.Level;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

/** Converts one type's states and events, and refuses those that would change. Thread-safe. */
final class Storage<E> {
  /** An encoded value, and what a recovery makes of it. */
  record Written(byte[] bytes, Object copy) {}

  private static final int LOGGED_MAX = 1024;

  final Definition<E> type;
  final InitialStates<E> initial;
  final Audit audit; // null unless the type is durable
  private final Codec codec;
  private final Layouts layouts;
  private final Set<Comparison.Reshaped> rebuiltByLoad = ConcurrentHashMap.newKeySet();
  private final Set<String> logged = ConcurrentHashMap.newKeySet();
  private final Map<Class<?>, Boolean> holdsOnlyData = new ConcurrentHashMap<>();
  private volatile Boolean reproducible;

  Storage(Definition<E> type, Consumer<ObjectMapper> customizer) {
    this.type = type;
    codec = new Codec(type.storedPurpose(), customizer);
    layouts = new Layouts(codec.mapper, type.strictState);
    initial = new InitialStates<>(this, new References(layouts));
    audit = type.durable ? new Audit(type) : null;
    DeserializationConfig config = codec.mapper.getDeserializationConfig();
    Stream.of(type.stateType, type.eventType).filter(Objects::nonNull).forEach(declared ->
        VariantNames.check(config, config.introspectClassAnnotations(declared).getClassInfo()));
  }

  void logOnce(Level level, String text) {
    if (logged.size() < LOGGED_MAX && logged.add(text)) {
      Link.LOG.log(level, type.name + ": " + text);
    }
  }

  /**
   * Encodes the state only to compare it, or returns null. Without a declared state, it takes the
   * object's own fields.
   */
  byte[] pack(E entity) {
    try {
      if (type.stateType != null) {
        return codec.encode(type.save.apply(entity));
      }
      return holdsOnlyData.computeIfAbsent(entity.getClass(),
          own -> layouts.isData(codec.mapper.constructType(own), new HashSet<>()))
          ? codec.encode(entity) : null;
    } catch (RuntimeException halfMade) {
      return null;
    }
  }

  /** Encodes a part of a state only to compare it, or returns null. */
  byte[] packPart(Object part) {
    try {
      return codec.encode(part);
    } catch (ShardbusException needsItsOwner) {
      return null;
    }
  }

  /** Packs a spare object that has recovered from these. Returns null if there can be none. */
  byte[] replay(E live, byte[] state, List<byte[]> events) {
    try {
      E spare = type.stateType == null ? live : type.factory.get();
      if (spare == live) {
        return null;
      }
      initial.unshare(spare);
      initial.load(spare, read(state, type.stateType, Source.STORE));
      events.forEach(event -> type.apply.accept(spare, read(event, type.eventType, Source.STORE)));
      return pack(spare);
    } catch (RuntimeException e) {
      Link.LOG.log(Level.DEBUG, "a spare " + type.name + " cannot recover", e);
      return null;
    }
  }

  /** False if the save function adds something such as the time, so a difference proves nothing. */
  boolean isReproducible(E live, byte[] state) {
    if (reproducible == null) {
      byte[] again = replay(live, state, List.of());
      String field = again == null ? null : Packed.difference(state, again);
      reproducible = field == null;
      if (field != null) {
        logOnce(Level.WARNING, field + " differs after a load, so misplaced changes cannot be "
            + "found; let save return only what load restores");
      }
    }
    return reproducible;
  }

  private Comparison compare(String root, Object value, Object copy) {
    Comparison decoded = new Comparison(layouts, root, value, copy);
    if (!decoded.conversions.isEmpty()) {
      decoded.conversions.forEach(text -> logOnce(Level.WARNING, text));
    }
    return decoded;
  }

  byte[] writeState(E entity) {
    Object state = type.save.apply(entity);
    Written written = write(state, type.stateType);
    Comparison decoded = compare("state", state, written.copy());
    if (decoded.loss != null || !rebuiltByLoad.containsAll(decoded.reshaped)) {
      refuseIf(problemAfterLoad(entity, state, written.copy(), decoded.problem()));
      rebuiltByLoad.addAll(decoded.reshaped);
    }
    return written.bytes();
  }

  /** The application's load may repair a difference, as by copying a map into its TreeMap. */
  private String problemAfterLoad(E entity, Object state, Object copy, String problem) {
    try {
      E trial = type.factory.get();
      if (trial == entity) {
        return problem;
      }
      type.load.accept(trial, copy);
      return new Comparison(layouts, "state", state, type.save.apply(trial)).problem();
    } catch (RuntimeException e) {
      return problem + " (a trial load failed with " + e + ")";
    }
  }

  Written writeEvent(Object event) {
    Written written = write(event, type.eventType);
    Comparison decoded = compare("event", event, written.copy());
    // The entity only ever applies the copy, so a TreeSet may serve as an event's Set.
    refuseIf(type.strictState ? decoded.problem() : decoded.loss);
    for (Comparison.Reshaped container : decoded.reshaped) {
      if (container.hasComparator()) {
        logOnce(Level.WARNING, container.explain());
      }
    }
    return written;
  }

  private Written write(Object value, Class<?> declared) {
    try {
      byte[] bytes = codec.encode(value);
      return new Written(bytes, codec.decode(bytes, declared));
    } catch (ShardbusException e) {
      throw withRemedy(e, "store only records, sealed interfaces and the other kinds of values.md, "
          + "each declared with its own type");
    }
  }

  Object readMoved(byte[] bytes, E created) {
    try {
      return readState(bytes, Source.STORE, created);
    } catch (ShardbusException e) {
      if (type.strictState) {
        throw e;
      }
      Object state = read(bytes, type.stateType, Source.LENIENT_MOVE);
      Link.LOG.log(Level.WARNING, type.name + " dropped part of a moved state, which strictState() "
          + "would refuse: " + e.text());
      return state;
    }
  }

  Object readState(byte[] bytes, Source source, E created) {
    return read(AddedFields.complete(codec, bytes, type.stateType, () -> type.save.apply(created)),
        type.stateType, source);
  }

  Object read(byte[] bytes, Class<?> declared, Source source) {
    try {
      return codec.decode(bytes, declared, source);
    } catch (ShardbusException e) {
      throw withRemedy(e, "restore the former class"
          + (type.durable ? ", or raise the version and convert the data in an upgrade" : ""));
    }
  }

  byte[] upgrade(byte[] bytes, Class<?> declared, Function<JsonNode, Object> upgrade) {
    Object upgraded = upgrade.apply(codec.decode(bytes, JsonNode.class, Source.UPGRADE));
    if (upgraded instanceof JsonNode || !declared.isInstance(upgraded)) {
      return codec.encode(upgraded);
    }
    Written written = write(upgraded, declared);
    refuseIf(compare("upgrade", upgraded, written.copy()).loss);
    return written.bytes();
  }

  private static void refuseIf(String problem) {
    if (problem != null) {
      throw Checks.invalid(problem);
    }
  }

  private static ShardbusException withRemedy(ShardbusException error, String remedy) {
    return new ShardbusException(error.code(), error.text() + "; " + remedy, error.getCause());
  }
}
