package io.shardbus;

import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationConfig;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.ser.DefaultSerializerProvider;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import org.msgpack.core.MessagePack;
import org.msgpack.core.MessageUnpacker;

/** Sorts the sets of one value: numbers by value, texts by UTF-8, and the rest by its encoding. */
final class SetOrder {
  private record Item(Object value, int rank, double number, byte[] bytes) {}

  // Large integers that round to one double have the same format, so their bytes decide.
  private static final Comparator<Item> ORDER = Comparator.comparingInt(Item::rank)
      .thenComparingDouble(Item::number).thenComparing(Item::bytes, Arrays::compareUnsigned);
  // Empty before Jackson 2.19, which always fails on such a key.
  private static final SerializationFeature[] FAIL_ON_INCOMPARABLE_KEY =
      Arrays.stream(SerializationFeature.values())
          .filter(feature -> feature.name().equals("FAIL_ON_ORDER_MAP_BY_INCOMPARABLE_KEY"))
          .toArray(SerializationFeature[]::new);

  private final ObjectMapper mapper;
  // Sorting encodes the items, so without this each level of nested sets would double the work.
  private final Map<Object, List<Object>> known = new IdentityHashMap<>(2);

  private SetOrder(ObjectMapper mapper) {
    this.mapper = mapper;
  }

  static SetOrder of(ObjectMapper mapper, SerializerProvider provider) {
    if (provider.getAttribute(SetOrder.class) == null) {
      provider.setAttribute(SetOrder.class, new SetOrder(mapper));
    }
    return (SetOrder) provider.getAttribute(SetOrder.class);
  }

  List<Object> sorted(Collection<?> set, JsonSerializer<Object> ofList) throws IOException {
    if (known.containsKey(set)) {
      return known.get(set);
    }
    List<Object> values = new ArrayList<>(set);
    known.put(set, values);
    if (sortsNaturally(values)) {
      values.sort(null);
      return values;
    }
    byte[] packed = encode(values, ofList);
    MessageUnpacker in = MessagePack.newDefaultUnpacker(packed);
    in.unpackArrayHeader();
    List<Item> items = new ArrayList<>(values.size());
    for (Object value : values) {
      items.add(switch (in.getNextFormat().getValueType()) {
        case INTEGER, FLOAT -> {
          byte[] bytes = Tokens.slice(in, packed);
          yield new Item(value, 0, Field.parse(bytes).value().asNumberValue().toDouble(), bytes);
        }
        case STRING -> new Item(value, 1, 0, in.readPayload(in.unpackRawStringHeader()));
        default -> new Item(value, 2, 0, Tokens.slice(in, packed));
      });
    }
    items.sort(ORDER);
    values.clear();
    items.forEach(item -> values.add(item.value()));
    return values;
  }

  private static boolean sortsNaturally(List<Object> values) {
    for (Object value : values) {
      // UTF-16 and UTF-8 sort alike unless there are surrogate pairs.
      boolean plain = value instanceof Integer || value instanceof Long
          || value instanceof String text && text.codePointCount(0, text.length()) == text.length();
      if (!plain || value.getClass() != values.get(0).getClass()) {
        return false;
      }
    }
    return true;
  }

  private byte[] encode(List<Object> values, JsonSerializer<Object> ofList) throws IOException {
    SerializationConfig config = mapper.getSerializationConfig()
        .withoutFeatures(FAIL_ON_INCOMPARABLE_KEY).withAttribute(SetOrder.class, this);
    try {
      // An item's place must not depend on the order of a map inside it.
      return encode(values, ofList, config.with(SerializationFeature.ORDER_MAP_ENTRIES_BY_KEYS));
    } catch (JsonMappingException e) {
      if (FAIL_ON_INCOMPARABLE_KEY.length > 0 || !(e.getCause() instanceof ClassCastException)) {
        throw e;
      }
      return encode(values, ofList, config);
    }
  }

  private byte[] encode(List<Object> values, JsonSerializer<Object> ofList,
      SerializationConfig config) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    Generator out = Generator.nested(mapper, bytes);
    ofList.serialize(values, out, ((DefaultSerializerProvider) mapper.getSerializerProvider())
        .createInstance(config, mapper.getSerializerFactory()));
    out.close();
    return bytes.toByteArray();
  }
}
