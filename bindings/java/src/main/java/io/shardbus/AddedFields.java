package io.shardbus;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.ser.BeanPropertyWriter;
import com.fasterxml.jackson.databind.ser.BeanSerializer;
import com.fasterxml.jackson.databind.ser.PropertyWriter;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.util.Arrays;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Supplier;
import org.msgpack.core.MessageBufferPacker;
import org.msgpack.core.MessageFormat;
import org.msgpack.core.MessagePack;
import org.msgpack.core.MessageUnpacker;
import org.msgpack.value.Value;
import org.msgpack.value.ValueFactory;

/** Completes a stored state with the fields that it lacks, from the state of a new entity. */
final class AddedFields {
  private static final Value TAG = ValueFactory.newString(Annotations.TAG);

  private final SerializerProvider provider;

  private AddedFields(Codec codec) {
    provider = codec.mapper.getSerializerProviderInstance();
  }

  static byte[] complete(Codec codec, byte[] stored, Class<?> declared, Supplier<?> newState) {
    try {
      Object initial = newState.get();
      return new AddedFields(codec).merge(stored, declared, initial, codec.encode(initial));
    } catch (Exception e) {
      // A new entity need not have a state yet, and decoding reports damaged data.
      Link.LOG.log(Level.DEBUG, "a new " + declared.getName() + " gives no defaults", e);
      return stored;
    }
  }

  private byte[] merge(byte[] stored, Class<?> declared, Object initial, byte[] packed)
      throws Exception {
    if (initial == null || !isMap(stored) || !isMap(packed)
        || !(provider.findValueSerializer(initial.getClass()) instanceof BeanSerializer bean)) {
      return stored;
    }
    Map<Value, byte[]> fields = split(stored);
    Map<Value, byte[]> defaults = split(packed);
    if (declared != initial.getClass()
        && !(fields.containsKey(TAG) && Arrays.equals(fields.get(TAG), defaults.get(TAG)))) {
      return stored;
    }
    // If the class drops an unknown key, a missing field may be that one under a new name.
    boolean mayAdd = !ignoresUnknown(initial) || defaults.keySet().containsAll(fields.keySet());
    boolean changed = false;
    for (Iterator<PropertyWriter> all = bean.properties(); all.hasNext(); ) {
      BeanPropertyWriter property = (BeanPropertyWriter) all.next();
      Value name = ValueFactory.newString(property.getName());
      byte[] old = fields.get(name);
      if (defaults.containsKey(name) && (old != null || mayAdd && isAdded(property, fields))) {
        byte[] merged = old == null ? defaults.get(name) : merge(
            old, property.getType().getRawClass(), property.get(initial), defaults.get(name));
        changed |= fields.put(name, merged) != merged;
      }
    }
    return changed ? join(fields) : stored;
  }

  private static boolean ignoresUnknown(Object state) {
    JsonIgnoreProperties ignored = state.getClass().getAnnotation(JsonIgnoreProperties.class);
    return ignored != null && ignored.ignoreUnknown();
  }

  /** A field may also be missing because it was empty, or had another name. */
  private static boolean isAdded(BeanPropertyWriter property, Map<Value, byte[]> fields) {
    JsonAlias alias = property.getAnnotation(JsonAlias.class);
    return !property.willSuppressNulls() && property.findAnnotation(JsonInclude.class) == null
        && (alias == null || Arrays.stream(alias.value()).map(ValueFactory::newString)
            .noneMatch(fields::containsKey));
  }

  private static boolean isMap(byte[] bytes) {
    return MessageFormat.valueOf(bytes[0]).getValueType().isMapType();
  }

  private static Map<Value, byte[]> split(byte[] bytes) throws IOException {
    MessageUnpacker in = MessagePack.newDefaultUnpacker(bytes);
    Map<Value, byte[]> fields = new LinkedHashMap<>();
    for (int left = in.unpackMapHeader(); left > 0; left--) {
      fields.put(Field.parse(Tokens.slice(in, bytes)).value(), Tokens.slice(in, bytes));
    }
    return fields;
  }

  private static byte[] join(Map<Value, byte[]> fields) throws IOException {
    try (MessageBufferPacker out = MessagePack.newDefaultBufferPacker()) {
      out.packMapHeader(fields.size());
      for (Map.Entry<Value, byte[]> field : fields.entrySet()) {
        out.packValue(field.getKey()).writePayload(field.getValue());
      }
      return out.toByteArray();
    }
  }
}
