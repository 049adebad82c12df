package io.shardbus;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.jsontype.TypeSerializer;
import java.io.IOException;

/** Writes "$type" also where erasure hides the sealed type, as in a reply that is a list. */
final class VariantWriter extends DelegatingWriter {
  private volatile TypeSerializer tag;

  VariantWriter(JsonSerializer<?> standard) {
    super(standard);
  }

  @Override
  JsonSerializer<?> wrap(JsonSerializer<?> contextual, BeanProperty property) {
    return property != null && property.getAnnotation(JsonTypeInfo.class) != null
        ? contextual : new VariantWriter(contextual);
  }

  @Override
  public void serialize(Object value, JsonGenerator out, SerializerProvider provider)
      throws IOException {
    if (tag == null) {
      tag = provider.findTypeSerializer(provider.constructType(value.getClass()));
    }
    standard.serializeWithType(value, out, provider, tag);
  }
}
