package io.shardbus;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.databind.cfg.MapperConfig;
import com.fasterxml.jackson.databind.introspect.AnnotatedClass;
import com.fasterxml.jackson.databind.jsontype.NamedType;
import com.fasterxml.jackson.databind.jsontype.impl.StdSubtypeResolver;
import java.lang.reflect.Modifier;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/** Refuses a variant with two members of one name, which Jackson would read as the same class. */
final class VariantNames extends StdSubtypeResolver {
  private static final long serialVersionUID = 1;

  @Override
  public Collection<NamedType> collectAndResolveSubtypesByTypeId(
      MapperConfig<?> config, AnnotatedClass base) {
    check(config, base);
    return super.collectAndResolveSubtypesByTypeId(config, base);
  }

  static void check(MapperConfig<?> config, AnnotatedClass base) {
    JsonTypeInfo.Value tag =
        config.getAnnotationIntrospector().findPolymorphicTypeInfo(config, base);
    JsonTypeInfo.Id id = tag == null ? JsonTypeInfo.Id.NONE : tag.getIdType();
    if (id != JsonTypeInfo.Id.NAME && id != JsonTypeInfo.Id.SIMPLE_NAME) {
      return;
    }
    Map<String, Class<?>> seen = new HashMap<>();
    for (NamedType member :
        config.getSubtypeResolver().collectAndResolveSubtypesByClass(config, base)) {
      Class<?> type = member.getType();
      String implied = id == JsonTypeInfo.Id.NAME
          ? type.getName().replaceFirst(".*\\.", "") : type.getSimpleName();
      String name = member.hasName() ? member.getName() : implied;
      Class<?> other = Modifier.isAbstract(type.getModifiers()) ? null : seen.put(name, type);
      if (other != null && other != type) {
        throw Checks.invalid(other.getName() + " and " + type.getName() + " are both stored as \""
            + name + "\"; give the newer one another name with @JsonTypeName");
      }
    }
  }
}
