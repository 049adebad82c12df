package io.shardbus;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.OptBoolean;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.annotation.JsonDeserialize;
import com.fasterxml.jackson.databind.cfg.MapperConfig;
import com.fasterxml.jackson.databind.introspect.Annotated;
import com.fasterxml.jackson.databind.introspect.AnnotatedClass;
import com.fasterxml.jackson.databind.introspect.ClassIntrospector.MixInResolver;
import com.fasterxml.jackson.databind.introspect.JacksonAnnotationIntrospector;
import com.fasterxml.jackson.databind.jsontype.NamedType;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/** Reads Jackson's annotations, and implies those that name a sealed type's member in "$type". */
final class Annotations extends JacksonAnnotationIntrospector implements MixInResolver {
  static final String TAG = "$type";

  private static final long serialVersionUID = 1;
  private static final JsonTypeInfo.Value TAGGED =
      JsonTypeInfo.Value.from(Tagged.class.getAnnotation(JsonTypeInfo.class));

  @JsonTypeInfo(use = JsonTypeInfo.Id.SIMPLE_NAME, property = TAG,
      requireTypeIdForSubtypes = OptBoolean.FALSE)
  private interface Tagged {}

  private final Purpose purpose;

  Annotations(Purpose purpose) {
    this.purpose = purpose;
  }

  static boolean hasTag(MapperConfig<?> config, BeanDescription bean) {
    return TAGGED.equals(
        config.getAnnotationIntrospector().findPolymorphicTypeInfo(config, bean.getClassInfo()));
  }

  @Override
  public Class<?> findMixInClassFor(Class<?> type) {
    return type.isInterface() && isVariant(type) && !type.isAnnotationPresent(JsonTypeInfo.class)
        ? Tagged.class : null;
  }

  // Sealed classes get no mix-in, since it would override how an application already stores them.
  @Override
  public JsonTypeInfo.Value findPolymorphicTypeInfo(MapperConfig<?> config, Annotated annotated) {
    JsonTypeInfo.Value declared = super.findPolymorphicTypeInfo(config, annotated);
    if (declared == null && annotated instanceof AnnotatedClass && purpose != Purpose.OLD_OPERATION
        && !annotated.hasAnnotation(JsonDeserialize.class)) {
      for (Class<?> type = annotated.getRawType(); type != null; type = type.getSuperclass()) {
        if (isVariant(type) && Arrays.stream(type.getDeclaredMethods())
            .noneMatch(method -> method.isAnnotationPresent(JsonCreator.class))) {
          return TAGGED;
        }
      }
    }
    return declared;
  }

  @Override
  public List<NamedType> findSubtypes(Annotated annotated) {
    List<NamedType> members =
        new ArrayList<>(Objects.requireNonNullElse(super.findSubtypes(annotated), List.of()));
    if (isVariant(annotated.getRawType())) {
      for (Class<?> member : annotated.getRawType().getPermittedSubclasses()) {
        members.add(new NamedType(member));
      }
    }
    return members.isEmpty() ? null : members;
  }

  @Override
  public JsonIgnoreProperties.Value findPropertyIgnoralByName(
      MapperConfig<?> config, Annotated annotated) {
    JsonIgnoreProperties.Value declared = super.findPropertyIgnoralByName(config, annotated);
    return purpose == Purpose.STRICT_STATE ? declared.withoutIgnoreUnknown() : declared;
  }

  @Override
  public MixInResolver copy() {
    return this;
  }

  // String and the boxed numbers implement a sealed interface of the JDK.
  private static boolean isVariant(Class<?> type) {
    return type.getClassLoader() != null && Modifier.isAbstract(type.getModifiers())
        && type.isSealed() && !type.isEnum();
  }
}
