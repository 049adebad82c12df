package io.shardbus;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Date;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.Consumer;
import org.msgpack.jackson.dataformat.TimestampExtensionModule;

/** The values in the fixtures of 0.2.0. This file must also compile against that release. */
final class Released {
  enum Stage { OPEN, PAID }

  sealed interface Event {}

  record Added(long amount) implements Event {}

  record Cleared() implements Event {}

  record Sku(String code) {
    @Override
    public String toString() {
      return code;
    }
  }

  record State(String text, float ratio, char letter, BigDecimal price, UUID id, Date date,
      ByteBuffer blob, Set<Integer> set, List<Event> log, Map<String, Object> extras,
      Map<Long, Stage> byNumber, Map<Boolean, Integer> byFlag, Map<Double, Integer> byRatio,
      Map<Sku, Integer> bySku, Map<Date, Integer> byDate, Instant custom,
      @JsonFormat(shape = JsonFormat.Shape.NUMBER) Stage ordinal,
      @JsonFormat(shape = JsonFormat.Shape.NUMBER) boolean bit,
      @JsonFormat(shape = JsonFormat.Shape.NUMBER) BigDecimal number,
      @JsonFormat(shape = JsonFormat.Shape.STRING, pattern = "yyyy-MM-dd") Date day,
      @JsonSerialize(using = ToStringSerializer.class) boolean quoted,
      @JsonProperty("other_name") long renamed) {}

  static final Consumer<ObjectMapper> MAPPER =
      mapper -> mapper.registerModule(TimestampExtensionModule.INSTANCE);
  static final Event EVENT = new Added(5);
  static final State STATE = new State("größer", 0.1f, 'x', new BigDecimal("12.50"), new UUID(1, 2),
      new Date(1234), ByteBuffer.wrap(new byte[] {0, -1}), new HashSet<>(List.of(1, 16)),
      List.of(EVENT, new Cleared()), Map.of("list", List.of(1, 2.5, "x")), Map.of(3L, Stage.PAID),
      Map.of(true, 1), Map.of(2.5, 1), Map.of(new Sku("a"), 1), Map.of(new Date(5), 1),
      Instant.ofEpochSecond(1, 2), Stage.PAID, true, new BigDecimal("2.5"), new Date(0), true, 7);
  static final Object PAYLOAD = List.of(STATE.set(), STATE.byNumber(), STATE.log(), STATE.id());
}
