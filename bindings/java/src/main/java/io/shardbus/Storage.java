package io.shardbus;

import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.lang.System.Logger.Level;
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

  final Definition<E> type;
  private final Codec codec;
  private final Layouts layouts;
  private final Set<Comparison.Reshaped> rebuiltByLoad = ConcurrentHashMap.newKeySet();

  Storage(Definition<E> type, Consumer<ObjectMapper> customizer) {
    this.type = type;
    codec = new Codec(type.strictState ? Purpose.STRICT_STATE : Purpose.STATE, customizer);
    layouts = new Layouts(codec.mapper, type.strictState);
    DeserializationConfig config = codec.mapper.getDeserializationConfig();
    Stream.of(type.stateType, type.eventType).filter(Objects::nonNull).forEach(declared ->
        VariantNames.check(config, config.introspectClassAnnotations(declared).getClassInfo()));
  }

  byte[] writeState(E entity) {
    Object state = type.save.apply(entity);
    Written written = write(state, type.stateType);
    Comparison decoded = new Comparison(layouts, "state", state, written.copy());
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
    Comparison decoded = new Comparison(layouts, "event", event, written.copy());
    // The entity only ever applies the copy, so a TreeSet may serve as an event's Set.
    decoded.reshaped.removeIf(container -> !type.strictState && !container.hasComparator());
    refuseIf(decoded.problem());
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
    refuseIf(new Comparison(layouts, "upgrade", upgraded, written.copy()).loss);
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
