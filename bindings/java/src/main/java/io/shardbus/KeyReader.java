package io.shardbus;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.KeyDeserializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.deser.ContextualKeyDeserializer;
import com.fasterxml.jackson.databind.deser.DefaultDeserializationContext;
import com.fasterxml.jackson.databind.deser.std.StdKeyDeserializer;
import com.fasterxml.jackson.databind.deser.std.StdKeyDeserializers;
import com.fasterxml.jackson.databind.exc.MismatchedInputException;
import java.io.IOException;

/** Reads a map key from its own form, or from the text that 0.2.0 wrote for every key. */
final class KeyReader extends KeyDeserializer implements ContextualKeyDeserializer {
  private final JavaType type;
  private final KeyDeserializer fromText; // null if Jackson has none

  KeyReader(JavaType type, KeyDeserializer fromText) {
    this.type = type;
    this.fromText = fromText;
  }

  /** Returns null if Jackson will find a reader itself. */
  static KeyReader ifMissing(JavaType type, DeserializationConfig config, BeanDescription bean)
      throws JsonMappingException {
    boolean found = type.isEnumType() || StdKeyDeserializer.forType(type.getRawClass()) != null
        || config.getAnnotationIntrospector().findKeyDeserializer(bean.getClassInfo()) != null
        || StdKeyDeserializers.findStringBasedKeyDeserializer(config, type) != null;
    return found ? null : new KeyReader(type, null);
  }

  static boolean readsText(ObjectMapper mapper, JavaType type) {
    try {
      KeyDeserializer found = ((DefaultDeserializationContext) mapper.getDeserializationContext())
          .createDummyInstance(mapper.getDeserializationConfig()).findKeyDeserializer(type, null);
      return !(found instanceof KeyReader reader) || reader.fromText != null;
    } catch (JsonMappingException unusable) {
      return false;
    }
  }

  @Override
  public KeyDeserializer createContextual(DeserializationContext context, BeanProperty property)
      throws JsonMappingException {
    return fromText instanceof ContextualKeyDeserializer contextual
        ? new KeyReader(type, contextual.createContextual(context, property)) : this;
  }

  @Override
  public Object deserializeKey(String name, DeserializationContext context) throws IOException {
    if (KeyNames.isPacked(name) || KeyNames.isScalar(name) && !parsesScalars()) {
      return readAsValue(name, context);
    }
    if (fromText == null) {
      try {
        return readAsValue(name, context);
      } catch (MismatchedInputException e) {
        if (!KeyNames.isInteger(name)) { // a message or a tree has its integer keys as text
          throw e;
        }
        return readAsValue(KeyNames.ofScalar(name, true), context);
      }
    }
    String text = KeyNames.display(name);
    Object key = fromText.deserializeKey(text, context);
    // Otherwise "007" and "7" would become one key.
    if (key instanceof Number && Source.isExact(context) && !key.toString().equals(text)) {
      context.reportInputMismatch(type, "the key \"%s\" would become %s", text, key);
    }
    return key;
  }

  // The JDK's other classes go through ScalarReader, which notices a changed type.
  private boolean parsesScalars() {
    return fromText != null && (type.hasRawClass(Integer.class) || type.hasRawClass(Long.class)
        || type.getRawClass().getClassLoader() != null);
  }

  private Object readAsValue(String name, DeserializationContext context) throws IOException {
    JsonParser parser = Tokens.parser(
        context.getParser().getCodec(), KeyNames.bytes(name), Source.of(context.getConfig()));
    return parser.nextToken() == JsonToken.VALUE_NULL
        ? context.findRootValueDeserializer(type).getNullValue(context)
        : context.readValue(parser, type);
  }
}
