package io.shardbus;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.ser.std.NumberSerializers;
import com.fasterxml.jackson.databind.type.TypeFactory;
import java.io.IOException;

/** Stores a Long that is declared as Object in 64 bits, so that it does not return as Integer. */
final class LongWriter extends DelegatingWriter {
  LongWriter(JsonSerializer<?> standard) {
    super(standard);
  }

  @Override
  JsonSerializer<?> wrap(JsonSerializer<?> contextual, BeanProperty property) {
    JavaType declared = property == null ? TypeFactory.unknownType() : property.getType();
    while (declared.getContentType() != null) {
      declared = declared.getContentType();
    }
    return contextual instanceof NumberSerializers.LongSerializer
        && !declared.hasRawClass(Long.class) && !declared.isPrimitive() ? this : contextual;
  }

  @Override
  public void serialize(Object value, JsonGenerator out, SerializerProvider provider)
      throws IOException {
    if (out instanceof Generator generator) {
      generator.writeWide((Long) value);
    } else {
      standard.serialize(value, out, provider);
    }
  }
}
