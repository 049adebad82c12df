package io.shardbus;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.KeyDeserializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.annotation.JsonDeserialize;
import com.fasterxml.jackson.databind.util.ClassUtil;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import org.msgpack.jackson.dataformat.MessagePackGenerator;
import org.msgpack.jackson.dataformat.MessagePackSerializedString;

/** Writes a map key in the form of its value, where Jackson would write its toString. */
final class KeyWriter extends DelegatingWriter {
  private final boolean portable;
  private final boolean textIsUnreadable;

  KeyWriter(JsonSerializer<?> standard, boolean portable, boolean textIsUnreadable) {
    super(standard);
    this.portable = portable;
    this.textIsUnreadable = textIsUnreadable;
  }

  @Override
  JsonSerializer<?> wrap(JsonSerializer<?> contextual, BeanProperty property) {
    JsonDeserialize own = property == null ? null : property.getAnnotation(JsonDeserialize.class);
    return own == null || own.keyUsing() == KeyDeserializer.None.class ? this : contextual;
  }

  @Override
  public void serialize(Object key, JsonGenerator out, SerializerProvider provider)
      throws IOException {
    if (!(out instanceof MessagePackGenerator) || !hasOwnForm(key, provider)) {
      standard.serialize(key, out, provider);
    } else if (key instanceof Long number && number == number.intValue()) {
      out.writeFieldName(new MessagePackSerializedString(number.intValue())); // see Generator
    } else {
      out.writeFieldName(new MessagePackSerializedString(key));
    }
  }

  private boolean hasOwnForm(Object key, SerializerProvider provider) throws IOException {
    if (!portable && (key instanceof Number || key instanceof Boolean)) {
      return false; // a receiver may rely on the text that 0.2.0 sent
    }
    if (key instanceof BigInteger number) {
      return Generator.fits(number);
    }
    Class<?> type = key.getClass();
    if (key instanceof Number || key instanceof Boolean) {
      return ClassUtil.primitiveType(type) != null;
    }
    if (type.getPackageName().equals("java.time")) {
      // An application's own module for times expects its keys as text.
      return provider.findValueSerializer(type).getClass().getNestHost() == Times.class;
    }
    if (textIsUnreadable || key instanceof Collection || key instanceof Map
        || key instanceof Optional || key instanceof ByteBuffer) {
      return true;
    }
    // A class with a toString of its own may be meant as a text key.
    String text = key.toString();
    return text.startsWith(type.isRecord() ? type.getSimpleName() + "[" : type.getName() + "@")
        && !type.isArray();
  }
}
