package io.shardbus;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.jsontype.NamedType;
import com.fasterxml.jackson.databind.jsontype.TypeSerializer;
import java.lang.reflect.Modifier;
import java.util.Map;
import java.util.TreeMap;

/** The members of a tagged type, by their name under "$type". It has none if they are uncertain. */
record Variant(Map<String, JavaType> members) {
  private static final Variant UNCERTAIN = new Variant(Map.of());

  /** Returns null if the type's values have no tag. */
  static Variant of(JavaType type, Converters converters) throws JsonMappingException {
    TypeSerializer tag = converters.provider.findTypeSerializer(type);
    if (tag == null) {
      return null;
    }
    if (tag.getTypeInclusion() != JsonTypeInfo.As.PROPERTY
        || !Annotations.TAG.equals(tag.getPropertyName()) || converters.hasOwnReader(type)) {
      return UNCERTAIN;
    }
    DeserializationConfig config = converters.context.getConfig();
    Map<String, JavaType> members = new TreeMap<>(); // Jackson finds them in no fixed order
    for (NamedType named : config.getSubtypeResolver().collectAndResolveSubtypesByClass(
        config, config.introspectClassAnnotations(type).getClassInfo())) {
      Class<?> member = named.getType();
      if (!type.isTypeOrSuperTypeOf(member)) {
        continue;
      }
      if (!Modifier.isAbstract(member.getModifiers())) {
        members.put(tag.getTypeIdResolver().idFromValueAndType(null, member),
            config.getTypeFactory().constructSpecializedType(type, member));
      } else if (!member.isSealed()) {
        return UNCERTAIN;
      }
    }
    return new Variant(members);
  }
}
