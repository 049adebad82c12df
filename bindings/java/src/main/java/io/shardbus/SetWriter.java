package io.shardbus;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializerProvider;
import java.io.IOException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.Set;

/** Writes a set sorted, so that equal sets are the same message in every process. */
final class SetWriter extends DelegatingWriter {
  private final ObjectMapper mapper;
  private final boolean alsoOrdered;

  SetWriter(JsonSerializer<?> standard, ObjectMapper mapper, boolean alsoOrdered) {
    super(standard);
    this.mapper = mapper;
    this.alsoOrdered = alsoOrdered;
  }

  @Override
  JsonSerializer<?> wrap(JsonSerializer<?> contextual, BeanProperty property) {
    return new SetWriter(contextual, mapper, alsoOrdered);
  }

  @Override
  public void serialize(Object value, JsonGenerator out, SerializerProvider provider)
      throws IOException {
    Set<?> set = (Set<?>) value;
    if (set.size() < 2 || !alsoOrdered && Containers.isOrdered(set)) {
      standard.serialize(set, out, provider);
      return;
    }
    JsonSerializer<Object> ofList =
        set instanceof EnumSet ? provider.findValueSerializer(ArrayList.class, null) : standard;
    ofList.serialize(SetOrder.of(mapper, provider).sorted(set, ofList), out, provider);
  }
}
