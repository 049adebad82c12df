package io.shardbus;

import com.fasterxml.jackson.annotation.JsonTypeName;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.deser.DeserializationProblemHandler;
import java.io.IOException;

/** Refuses a stored key that has no field, since the next save would drop it for good. */
final class UnknownKeys extends DeserializationProblemHandler {
  @Override
  public boolean handleUnknownProperty(DeserializationContext context, JsonParser parser,
      JsonDeserializer<?> deserializer, Object target, String key) throws IOException {
    Source source = Source.of(context.getConfig());
    if (source != Source.LENIENT_MOVE && !key.startsWith("$")) {
      context.reportInputMismatch(
          deserializer, "there is no field for the stored key \"%s\"", KeyNames.display(key));
    }
    if (source == Source.STORE && key.equals(Annotations.TAG)) {
      Class<?> type = target instanceof Class<?> named ? named : target.getClass();
      JsonTypeName name = type.getAnnotation(JsonTypeName.class);
      if (!parser.getText().equals(name == null ? type.getSimpleName() : name.value())) {
        context.reportInputMismatch(
            deserializer, "the stored $type is %s, not %s", parser.getText(), type.getSimpleName());
      }
    }
    return false;
  }
}
