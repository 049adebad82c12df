package io.shardbus;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonStreamContext;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import java.io.IOException;
import java.util.Set;

/** Refuses a stored array from which a set or a tuple would drop items. */
final class CountedReader extends DelegatingDeserializer {
  private static final long serialVersionUID = 1;

  private final int tupleSize;

  CountedReader(JsonDeserializer<?> standard, int tupleSize) {
    super(standard);
    this.tupleSize = tupleSize;
  }

  @Override
  protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> standard) {
    return new CountedReader(standard, tupleSize);
  }

  @Override
  public Object deserialize(JsonParser parser, DeserializationContext context) throws IOException {
    JsonStreamContext array =
        parser.isExpectedStartArrayToken() ? parser.getParsingContext() : null;
    Object value = super.deserialize(parser, context);
    int kept = value instanceof Set<?> set ? set.size() : tupleSize;
    if (array != null && array.getEntryCount() > kept && Source.isExact(context)) {
      context.reportInputMismatch(
          this, "only %d of the %d items would be kept", kept, array.getEntryCount());
    }
    return value;
  }
}
