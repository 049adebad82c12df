package io.shardbus;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.KeyDeserializer;
import com.fasterxml.jackson.databind.deser.std.UntypedObjectDeserializer;
import java.io.IOException;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;

/** Reads a value declared as Object. It adds times, and keys that are not text, to Jackson's. */
final class Untyped extends UntypedObjectDeserializer {
  private static final long serialVersionUID = 1;

  private transient volatile KeyDeserializer keys;

  Untyped() {
    super((JavaType) null, null);
  }

  // The inherited method may return one of Jackson's own classes.
  @Override
  public JsonDeserializer<?> createContextual(DeserializationContext context, BeanProperty property)
      throws JsonMappingException {
    keys = context.findKeyDeserializer(context.constructType(Object.class), null);
    return this;
  }

  @Override
  public Object deserialize(JsonParser parser, DeserializationContext context) throws IOException {
    Instant time = Times.timestamp(parser);
    return time != null ? time : super.deserialize(parser, context);
  }

  @Override
  protected Object mapObject(JsonParser parser, DeserializationContext context) throws IOException {
    Map<Object, Object> map = new LinkedHashMap<>();
    if (parser.hasToken(JsonToken.START_OBJECT)) {
      parser.nextToken();
    }
    for (; parser.hasToken(JsonToken.FIELD_NAME); parser.nextToken()) {
      Object key = keys.deserializeKey(parser.currentName(), context);
      parser.nextToken();
      map.put(key, deserialize(parser, context));
    }
    return map;
  }
}
