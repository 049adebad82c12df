package io.shardbus;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.jsontype.TypeSerializer;
import com.fasterxml.jackson.databind.ser.ContextualSerializer;
import com.fasterxml.jackson.databind.ser.ResolvableSerializer;
import com.fasterxml.jackson.databind.util.NameTransformer;
import java.io.IOException;

/** Wraps one of Jackson's serializers, and passes on all that a subclass does not override. */
abstract class DelegatingWriter extends JsonSerializer<Object>
    implements ContextualSerializer, ResolvableSerializer {
  final JsonSerializer<Object> standard;

  @SuppressWarnings("unchecked")
  DelegatingWriter(JsonSerializer<?> standard) {
    this.standard = (JsonSerializer<Object>) standard;
  }

  /** Returns the writer for one property, which is null outside a record. */
  abstract JsonSerializer<?> wrap(JsonSerializer<?> contextual, BeanProperty property);

  @Override
  public JsonSerializer<?> createContextual(SerializerProvider provider, BeanProperty property)
      throws JsonMappingException {
    return wrap(provider.handleSecondaryContextualization(standard, property), property);
  }

  @Override
  public void resolve(SerializerProvider provider) throws JsonMappingException {
    if (standard instanceof ResolvableSerializer resolvable) {
      resolvable.resolve(provider);
    }
  }

  @Override
  public void serializeWithType(Object value, JsonGenerator out, SerializerProvider provider,
      TypeSerializer tag) throws IOException {
    standard.serializeWithType(value, out, provider, tag);
  }

  @Override
  public boolean isEmpty(SerializerProvider provider, Object value) {
    return standard.isEmpty(provider, value);
  }

  @Override
  public boolean usesObjectId() {
    return standard.usesObjectId();
  }

  @Override
  public JsonSerializer<Object> unwrappingSerializer(NameTransformer names) {
    return standard.unwrappingSerializer(names);
  }
}
