package io.shardbus;

import com.fasterxml.jackson.annotation.JsonTypeName;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.deser.DeserializationProblemHandler;
import java.io.IOException;

/** Refuses a key that has no field if it is stored, or was sent to a defined type. */
final class UnknownKeys extends DeserializationProblemHandler {
  @Override
  public boolean handleUnknownProperty(DeserializationContext context, JsonParser parser,
      JsonDeserializer<?> deserializer, Object target, String key) throws IOException {
    Source source = Source.of(context.getConfig());
    if (source == Source.VALIDATED_MESSAGE && !key.equals(Annotations.TAG)) {
      context.reportInputMismatch(deserializer, "there is no parameter \"%s\"; use %s",
          KeyNames.display(key), deserializer.getKnownPropertyNames());
    }
    // The next save would drop it for good.
    if ((source == Source.STORE || source == Source.UPGRADE) && !key.startsWith("$")) {
      context.reportInputMismatch(
          deserializer, "there is no field for the stored key \"%s\"", KeyNames.display(key));
    }
    if ((source == Source.STORE || source == Source.NEWER_EVENT) && key.equals(Annotations.TAG)) {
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
