package io.shardbus;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.List;
import java.util.stream.Stream;

/** Returns the one instance of a Kotlin object or a Java singleton, where Jackson makes another. */
final class SingletonReader extends DelegatingDeserializer {
  private static final long serialVersionUID = 1;

  private final transient Object instance;

  private SingletonReader(JsonDeserializer<?> standard, Object instance) {
    super(standard);
    this.instance = instance;
  }

  /** Returns the standard reader for any other class. */
  static JsonDeserializer<?> wrap(Class<?> type, JsonDeserializer<?> standard, boolean stored) {
    Field holder = holderOf(type);
    if (holder == null) {
      return standard;
    }
    List<Field> fields = Stream.<Class<?>>iterate(type, each -> each != null, Class::getSuperclass)
        .flatMap(each -> Stream.of(each.getDeclaredFields()))
        .filter(field -> !has(field, Modifier.STATIC) && !has(field, Modifier.TRANSIENT)).toList();
    // An object's own properties are static, so a class with fields of its own only looks like one.
    if (fields.stream()
        .anyMatch(field -> field.getDeclaringClass() == type || !Kotlin.compiled(type))) {
      return standard;
    }
    for (Field field : fields) {
      // The shared instance would replace what each entity has stored in this field.
      if (!has(field, Modifier.FINAL) || !Harmless.isValue(field.getGenericType())) {
        if (stored) {
          Link.LOG.log(Level.WARNING, type.getName() + " comes back as a copy, because its "
              + field.getName() + " may change; make it a data object or a data class");
        }
        return standard;
      }
    }
    try {
      holder.trySetAccessible();
      Object instance = holder.get(null);
      return instance == null ? standard : new SingletonReader(standard, instance);
    } catch (IllegalAccessException e) {
      Link.LOG.log(Level.WARNING,
          type.getName() + " comes back as a copy; " + Libraries.missingOpens(type));
      return standard;
    }
  }

  private static Field holderOf(Class<?> type) {
    if (CodeScan.isJdk(type) || !Stream.of(type.getDeclaredConstructors()).allMatch(each ->
        each.isSynthetic()
            || Modifier.isPrivate(each.getModifiers()) && each.getParameterCount() == 0)) {
      return null;
    }
    Field own = constant(type, "INSTANCE", type);
    return own != null || !Kotlin.compiled(type) || !type.isMemberClass() ? own
        : constant(type.getDeclaringClass(), type.getSimpleName(), type); // a companion object
  }

  private static Field constant(Class<?> owner, String name, Class<?> type) {
    return Stream.of(owner.getDeclaredFields())
        .filter(field -> field.getName().equals(name) && field.getType() == type
            && has(field, Modifier.STATIC | Modifier.FINAL))
        .findAny().orElse(null);
  }

  private static boolean has(Field field, int modifiers) {
    return (field.getModifiers() & modifiers) == modifiers;
  }

  @Override
  protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> standard) {
    return new SingletonReader(standard, instance);
  }

  // The standard reader still runs, since it refuses stored keys that the class has lost.
  @Override
  public Object deserialize(JsonParser parser, DeserializationContext context) throws IOException {
    Object copy = super.deserialize(parser, context);
    return copy != null && copy.getClass() == instance.getClass() ? instance : copy;
  }
}
