package io.shardbus;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonStreamContext;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.deser.BeanDeserializerBuilder;
import com.fasterxml.jackson.databind.deser.SettableBeanProperty;
import com.fasterxml.jackson.databind.deser.impl.FieldProperty;
import com.fasterxml.jackson.databind.deser.impl.MethodProperty;
import com.fasterxml.jackson.databind.introspect.AnnotatedField;
import com.fasterxml.jackson.databind.introspect.BeanPropertyDefinition;
import java.io.IOException;
import java.util.PriorityQueue;
import java.util.TreeMap;
import java.util.TreeSet;

/** Keeps the comparator of a field such as {@code Map<K, V> byName = new TreeMap<>(order)}. */
final class SortedField extends SettableBeanProperty.Delegating {
  private static final long serialVersionUID = 1;

  private final AnnotatedField field;

  private SortedField(SettableBeanProperty standard, AnnotatedField field) {
    super(standard);
    this.field = field;
  }

  static void install(BeanDescription bean, BeanDeserializerBuilder builder) {
    for (BeanPropertyDefinition definition : bean.findProperties()) {
      SettableBeanProperty property = builder.findProperty(definition.getFullName());
      if ((property instanceof FieldProperty || property instanceof MethodProperty)
          && property.getType().isContainerType() && !property.hasValueTypeDeserializer()
          && !property.hasValueDeserializer() && definition.hasField()
          && definition.getField().getAnnotated().trySetAccessible()) {
        builder.addOrReplaceProperty(new SortedField(property, definition.getField()), true);
      }
    }
  }

  @Override
  protected SettableBeanProperty withDelegate(SettableBeanProperty standard) {
    return new SortedField(standard, field);
  }

  @Override
  public void deserializeAndSet(JsonParser parser, DeserializationContext context, Object bean)
      throws IOException {
    Object sorted = parser.currentToken().isStructStart() ? emptyLike(field.getValue(bean)) : null;
    if (!getType().getRawClass().isInstance(sorted)) {
      delegate.deserializeAndSet(parser, context, bean);
      return;
    }
    JsonStreamContext stored = parser.getParsingContext();
    getValueDeserializer().deserialize(parser, context, sorted);
    if (Containers.items(sorted).size() < stored.getEntryCount()) {
      context.reportInputMismatch(this, "the field's comparator takes two stored items for one");
    }
    set(bean, sorted);
  }

  // The initial container is not reused, because it may be shared.
  private static Object emptyLike(Object initial) {
    if (initial instanceof TreeMap<?, ?> map) {
      return new TreeMap<>(map.comparator());
    }
    if (initial instanceof TreeSet<?> set) {
      return new TreeSet<>(set.comparator());
    }
    return initial instanceof PriorityQueue<?> queue
        ? new PriorityQueue<>(queue.comparator()) : null;
  }
}
