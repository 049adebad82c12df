package io.shardbus;

import com.fasterxml.jackson.annotation.JacksonInject;
import com.fasterxml.jackson.annotation.JsonBackReference;
import com.fasterxml.jackson.annotation.JsonFilter;
import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIdentityInfo;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonIncludeProperties;
import com.fasterxml.jackson.annotation.JsonManagedReference;
import com.fasterxml.jackson.annotation.JsonMerge;
import com.fasterxml.jackson.annotation.JsonRawValue;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.annotation.JsonDeserialize;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import com.fasterxml.jackson.databind.deser.BeanDeserializer;
import com.fasterxml.jackson.databind.deser.BeanDeserializerBase;
import com.fasterxml.jackson.databind.deser.CreatorProperty;
import com.fasterxml.jackson.databind.deser.SettableBeanProperty;
import com.fasterxml.jackson.databind.deser.ValueInstantiator;
import com.fasterxml.jackson.databind.deser.impl.BeanAsArrayDeserializer;
import com.fasterxml.jackson.databind.deser.std.StdValueInstantiator;
import com.fasterxml.jackson.databind.introspect.BeanPropertyDefinition;
import com.fasterxml.jackson.databind.ser.BeanPropertyWriter;
import com.fasterxml.jackson.databind.ser.BeanSerializer;
import com.fasterxml.jackson.databind.ser.impl.BeanAsArraySerializer;
import com.fasterxml.jackson.databind.ser.std.BeanSerializerBase;
import java.lang.annotation.Annotation;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** A key of a record, as a codec reads and writes it. A side that is not used is null. */
record Property(SettableBeanProperty reader, BeanPropertyWriter writer) {
  private static final List<Class<? extends Annotation>> RESHAPING = List.of(JsonSerialize.class,
      JsonDeserialize.class, JsonFormat.class, JsonTypeInfo.class, JsonIdentityInfo.class,
      JsonRawValue.class, JsonIgnoreProperties.class, JsonIncludeProperties.class, JsonFilter.class,
      JsonMerge.class, JacksonInject.class, JsonManagedReference.class, JsonBackReference.class);

  /** Returns null unless the type's form is exactly these properties. */
  static List<Property> allOf(JavaType type, Converters converters) throws JsonMappingException {
    JsonDeserializer<?> reader = converters.reader(type);
    JsonSerializer<?> writer = converters.writer(type);
    BeanDescription read = reader == null ? null : converters.context.getConfig().introspect(type);
    if (reader != null && !isPlain(reader, read)
        || writer != null && !isPlain(writer, converters.provider.getConfig().introspect(type))) {
      return null;
    }
    BeanDeserializerBase bean = (BeanDeserializerBase) reader;
    List<Property> all = new ArrayList<>();
    if (writer == null) {
      bean.properties().forEachRemaining(each -> all.add(new Property(each, null)));
      // The reader lists them by their hashes, but a tuple has them as they are declared.
      List<String> names = read.findProperties().stream().map(each -> each.getName()).toList();
      all.sort(Comparator.comparing(each -> names.indexOf(each.name())));
    } else {
      writer.properties().forEachRemaining(each -> all.add(new Property(
          bean == null ? null : bean.findProperty(each.getName()), (BeanPropertyWriter) each)));
    }
    return all.stream().anyMatch(each -> bean != null && each.reader == null
        || each.writer != null && each.writer.getClass() != BeanPropertyWriter.class) ? null : all;
  }

  private static boolean isPlain(JsonDeserializer<?> reader, BeanDescription bean) {
    if (reader.getClass() != BeanDeserializer.class
        && reader.getClass() != BeanAsArrayDeserializer.class) {
      return false;
    }
    ValueInstantiator maker = ((BeanDeserializerBase) reader).getValueInstantiator();
    return maker.getClass() == StdValueInstantiator.class && !maker.canCreateUsingDelegate()
        && (maker.canCreateUsingDefault() || maker.canCreateFromObjectWith())
        && reader.getObjectIdReader() == null && bean.findAnySetterAccessor() == null
        && bean.findProperties().stream().map(BeanPropertyDefinition::getPrimaryMember)
            .noneMatch(member -> member != null && member.hasAnnotation(JsonUnwrapped.class));
  }

  private static boolean isPlain(JsonSerializer<?> writer, BeanDescription bean) {
    return (writer.getClass() == BeanSerializer.class
            || writer.getClass() == BeanAsArraySerializer.class)
        && !((BeanSerializerBase) writer).usesObjectId() && bean.findAnyGetter() == null
        && !bean.getClassAnnotations().has(JsonFilter.class);
  }

  String name() {
    return (reader != null ? reader : writer).getName();
  }

  JavaType type() {
    return (reader != null ? reader : writer).getType();
  }

  /** False if an annotation or a module may give the value another form than its type has. */
  boolean hasFormOfType(Converters converters) throws JsonMappingException {
    boolean annotated = Stream.<BeanProperty>of(reader, writer).filter(Objects::nonNull).anyMatch(
        side -> RESHAPING.stream().anyMatch(annotation -> side.getAnnotation(annotation) != null));
    return !annotated && (reader == null || !reader.hasValueDeserializer()
            || Converters.unwrap(reader.getValueDeserializer()).getClass()
                == converters.reader(type()).getClass())
        && (writer == null || writer.getType().equals(type()) && (!writer.hasSerializer()
            || Converters.unwrap(writer.getSerializer()).getClass()
                == converters.writer(type()).getClass()));
  }

  boolean mayBeLeftOut() {
    return writer != null
        && (writer.willSuppressNulls() || writer.findAnnotation(JsonInclude.class) != null);
  }

  /** Whether the application insists on the key. Jackson enforces that only for a constructor. */
  boolean isRequired() {
    return reader instanceof CreatorProperty && reader.isRequired();
  }

  boolean isReadIfMissing(DeserializationContext context) {
    if (!(reader instanceof CreatorProperty)) {
      return true;
    }
    try {
      Object absent = reader.getNullValueProvider().getAbsentValue(context);
      return !isRequired()
          && !context.isEnabled(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES)
          && (absent != null
              || !context.isEnabled(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES));
    } catch (JsonMappingException refused) {
      return false;
    }
  }

  /** Whether a missing key is read exactly as nil is, or for a primitive as zero or false is. */
  boolean isBlankIfMissing(JavaType owner, DeserializationContext context) {
    boolean primitive = type().isPrimitive();
    try {
      if (reader instanceof CreatorProperty) {
        return primitive || Objects.equals(reader.getNullValueProvider().getAbsentValue(context),
            reader.getNullValueProvider().getNullValue(context));
      }
      return reader.getMember().getMember() instanceof java.lang.reflect.Field field
          && (primitive || reader.getNullValueProvider().getNullValue(context) == null)
          && Initialisers.leaveBlank(owner.getRawClass(), field.getName());
    } catch (JsonMappingException nilIsRefused) {
      return false;
    }
  }
}
