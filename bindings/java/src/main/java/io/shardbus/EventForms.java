package io.shardbus;

import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.deser.BeanDeserializer;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.msgpack.core.MessageBufferPacker;
import org.msgpack.core.MessagePack;
import org.msgpack.core.MessagePackException;
import org.msgpack.core.MessageUnpacker;

/**
 * Other languages may store a kind of event wrapped, or without its name (lib/wire/EVENTS.md).
 *
 * @param own the fields of the declared class, or null if it is not a record
 * @param members the fields of each kind, by its name, if the class is a variant
 */
record EventForms(List<String> own, Map<String, List<String>> members) {
  private static final String VALUE = "$value";

  static EventForms of(Class<?> declared, Codec codec) {
    Converters converters = new Converters(codec, true, false);
    JavaType type = codec.mapper.constructType(declared);
    Map<String, List<String>> members = new HashMap<>();
    try {
      Variant variant = Variant.of(type, converters);
      if (variant != null) {
        for (Map.Entry<String, JavaType> member : variant.members().entrySet()) {
          List<String> fields = fieldsOf(member.getValue(), converters);
          if (fields != null) {
            members.put(member.getKey(), fields);
          }
        }
      }
      return new EventForms(fieldsOf(type, converters), members);
    } catch (JsonMappingException | IllegalArgumentException reportedByTheCodec) {
      return new EventForms(null, Map.of());
    }
  }

  /** Returns the event as this package would have stored it, if the declared class says how. */
  byte[] inOwnForm(byte[] stored) {
    try {
      Map<String, byte[]> event = own == null && members.isEmpty() ? null : split(stored);
      if (event == null) {
        return stored;
      }
      if (!event.containsKey(Annotations.TAG)) {
        List<String> names = own == null ? namesFor(event.keySet()) : List.of();
        return names.size() == 1 ? join(names.get(0), event) : stored;
      }
      if (event.size() != 2 || !event.containsKey(VALUE)) {
        return stored;
      }
      String name = MessagePack.newDefaultUnpacker(event.get(Annotations.TAG)).unpackString();
      List<String> fields = members.getOrDefault(name, own);
      return fields == null || fields.contains(VALUE)
          ? stored : join(name, unwrapped(event.get(VALUE), fields));
    } catch (IOException | MessagePackException reportedByTheCodec) {
      return stored;
    }
  }

  /** Returns the members that have exactly these keys, or else those with no further field. */
  private List<String> namesFor(Set<String> keys) {
    List<String> exact = new ArrayList<>();
    List<String> complete = new ArrayList<>();
    members.forEach((name, fields) -> {
      if (keys.containsAll(fields) && keys.isEmpty() == fields.isEmpty()) {
        (fields.size() == keys.size() ? exact : complete).add(name);
      }
    });
    return exact.isEmpty() ? complete : exact;
  }

  private static List<String> fieldsOf(JavaType type, Converters converters)
      throws JsonMappingException {
    if (!(converters.reader(type) instanceof BeanDeserializer bean)) {
      return null;
    }
    // The reader has its properties in the order of a hash table.
    return converters.context.getConfig().introspect(type).findProperties().stream()
        .map(property -> property.getName())
        .filter(name -> bean.findProperty(name) != null && !name.equals(Annotations.TAG)).toList();
  }

  /** Gives the items of an array, or a single value, to the fields in their order. */
  private static Map<String, byte[]> unwrapped(byte[] value, List<String> fields)
      throws IOException {
    Map<String, byte[]> event = split(value);
    if (event == null) {
      event = new LinkedHashMap<>();
      MessageUnpacker in = MessagePack.newDefaultUnpacker(value);
      int items = in.getNextFormat().getValueType().isArrayType() ? in.unpackArrayHeader() : 1;
      for (String field : fields.subList(0, Math.min(items, fields.size()))) {
        event.put(field, next(in, value));
      }
    }
    return event;
  }

  /** Returns the packed value of each key, or null unless the data is a map of names. */
  private static Map<String, byte[]> split(byte[] data) throws IOException {
    MessageUnpacker in = MessagePack.newDefaultUnpacker(data);
    if (!in.getNextFormat().getValueType().isMapType()) {
      return null;
    }
    Map<String, byte[]> fields = new LinkedHashMap<>();
    for (int left = in.unpackMapHeader(); left > 0; left--) {
      if (!in.getNextFormat().getValueType().isStringType()) {
        return null;
      }
      fields.put(Field.parse(next(in, data)).text(), next(in, data));
    }
    return in.hasNext() ? null : fields;
  }

  private static byte[] next(MessageUnpacker in, byte[] data) throws IOException {
    int start = (int) in.getTotalReadBytes();
    in.skipValue();
    return Arrays.copyOfRange(data, start, (int) in.getTotalReadBytes());
  }

  private static byte[] join(String name, Map<String, byte[]> fields) throws IOException {
    fields.remove(Annotations.TAG);
    try (MessageBufferPacker out = Generator.SMALL.newBufferPacker()) {
      out.packMapHeader(fields.size() + 1).packString(Annotations.TAG).packString(name);
      for (Map.Entry<String, byte[]> field : fields.entrySet()) {
        out.packString(field.getKey()).writePayload(field.getValue());
      }
      return out.toByteArray();
    }
  }
}
