package io.shardbus;

import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.PropertyAccessor;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.KeyDeserializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationConfig;
import com.fasterxml.jackson.databind.cfg.CoercionAction;
import com.fasterxml.jackson.databind.cfg.CoercionInputShape;
import com.fasterxml.jackson.databind.cfg.ContextAttributes;
import com.fasterxml.jackson.databind.deser.BeanDeserializer;
import com.fasterxml.jackson.databind.deser.BeanDeserializerBuilder;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.std.EnumDeserializer;
import com.fasterxml.jackson.databind.module.SimpleAbstractTypeResolver;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.BeanSerializer;
import com.fasterxml.jackson.databind.ser.BeanSerializerBuilder;
import com.fasterxml.jackson.databind.ser.BeanSerializerModifier;
import com.fasterxml.jackson.databind.ser.impl.UnknownSerializer;
import com.fasterxml.jackson.databind.ser.std.NumberSerializers;
import com.fasterxml.jackson.databind.ser.std.StdKeySerializers;
import com.fasterxml.jackson.databind.type.ArrayType;
import com.fasterxml.jackson.databind.type.CollectionType;
import com.fasterxml.jackson.databind.type.LogicalType;
import com.fasterxml.jackson.databind.type.ReferenceType;
import com.fasterxml.jackson.datatype.jdk8.BaseScalarOptionalDeserializer;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import java.math.BigDecimal;
import java.util.LinkedHashSet;
import java.util.Set;

/** Configures Jackson for lib/docs/entities/values.md. An application's modules win. */
final class ValueModel extends SimpleModule {
  private static final long serialVersionUID = 1;

  private final Purpose purpose;
  private final boolean portableKeys;

  private ValueModel(Purpose purpose, boolean portableKeys) {
    this.purpose = purpose;
    this.portableKeys = portableKeys;
    Times.register(this, purpose == Purpose.STRICT_STATE);
    addDeserializer(Object.class, new Untyped());
  }

  static ObjectMapper mapper(Purpose purpose, boolean portableKeys) {
    ObjectMapper mapper =
        new ObjectMapper(new Format().setReuseResourceInParser(false))
            .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
            .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
            .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES);
    mapper.coercionConfigFor(LogicalType.Integer)
        .setCoercion(CoercionInputShape.String, CoercionAction.Fail);
    // MessagePack has no decimal type, and a float would round amounts of money.
    mapper.configOverride(BigDecimal.class)
        .setFormat(JsonFormat.Value.forShape(JsonFormat.Shape.STRING));
    Annotations annotations = new Annotations(purpose);
    mapper.setMixInResolver(annotations).setAnnotationIntrospector(annotations)
        .setSubtypeResolver(new VariantNames());
    if (purpose.isStored()) {
      mapper.setVisibility(PropertyAccessor.FIELD, Visibility.ANY)
          .setVisibility(PropertyAccessor.GETTER, Visibility.NONE)
          .setVisibility(PropertyAccessor.IS_GETTER, Visibility.NONE)
          .configure(
              DeserializationFeature.FAIL_ON_IGNORED_PROPERTIES, purpose == Purpose.STRICT_STATE)
          .setDefaultAttributes(
              ContextAttributes.getEmpty().withSharedAttribute(Source.class, Source.STORE));
    }
    return mapper.addHandler(new UnknownKeys())
        .registerModule(new ValueModel(purpose, portableKeys));
  }

  @Override
  public void setupModule(SetupContext context) {
    super.setupModule(context);
    // If it were registered, Jackson would ignore the application's instance as a duplicate.
    new Jdk8Module().setupModule(context);
    if (purpose == Purpose.OLD_OPERATION) {
      return;
    }
    ObjectMapper mapper = context.getOwner();
    context.addBeanSerializerModifier(new Writers(mapper));
    context.addBeanDeserializerModifier(new Readers(mapper, purpose));
    context.addKeyDeserializers(KeyReader::ifMissing);
    if (purpose.isStored()) {
      context.addAbstractTypeResolver(
          new SimpleAbstractTypeResolver().addMapping(Set.class, LinkedHashSet.class));
    }
  }

  private final class Writers extends BeanSerializerModifier {
    private static final long serialVersionUID = 1;

    private final ObjectMapper mapper;

    Writers(ObjectMapper mapper) {
      this.mapper = mapper;
    }

    @Override
    public JsonSerializer<?> modifySerializer(
        SerializationConfig config, BeanDescription bean, JsonSerializer<?> standard) {
      if (!Annotations.hasTag(config, bean)) {
        return purpose.isStored() && standard instanceof NumberSerializers.LongSerializer
            ? new LongWriter(standard) : standard;
      }
      JsonSerializer<?> member = standard instanceof UnknownSerializer // it has no fields
          ? new BeanSerializerBuilder(bean).createDummy() : standard;
      return !purpose.isStored() && member instanceof BeanSerializer
          ? new VariantWriter(member) : member;
    }

    @Override
    public JsonSerializer<?> modifyCollectionSerializer(SerializationConfig config,
        CollectionType type, BeanDescription bean, JsonSerializer<?> standard) {
      return type.isTypeOrSubTypeOf(Set.class) && isJacksons(standard)
          ? new SetWriter(standard, mapper, purpose == Purpose.OPERATION) : standard;
    }

    @Override
    public JsonSerializer<?> modifyKeySerializer(SerializationConfig config, JavaType type,
        BeanDescription bean, JsonSerializer<?> standard) {
      return standard instanceof StdKeySerializers.Default
          ? new KeyWriter(standard, portableKeys,
              purpose.isStored() && !KeyReader.readsText(mapper, type))
          : standard;
    }
  }

  private static final class Readers extends BeanDeserializerModifier {
    private static final long serialVersionUID = 1;

    private final ObjectMapper mapper;
    private final boolean stored;

    Readers(ObjectMapper mapper, Purpose purpose) {
      this.mapper = mapper;
      stored = purpose.isStored();
    }

    @Override
    public BeanDeserializerBuilder updateBuilder(
        DeserializationConfig config, BeanDescription bean, BeanDeserializerBuilder builder) {
      if (stored) {
        SortedField.install(bean, builder);
      }
      return builder;
    }

    @Override
    @SuppressWarnings("deprecation") // findExpectedFormat needs its argument before Jackson 2.17
    public JsonDeserializer<?> modifyDeserializer(
        DeserializationConfig config, BeanDescription bean, JsonDeserializer<?> standard) {
      if (stored && standard instanceof BeanDeserializer tuple
          && bean.findExpectedFormat(JsonFormat.Value.empty()).getShape()
              == JsonFormat.Shape.ARRAY) {
        return new CountedReader(standard, tuple.getPropertyCount());
      }
      if (standard instanceof BeanDeserializer || Kotlin.compiled(bean.getBeanClass())) {
        return SingletonReader.wrap(bean.getBeanClass(), standard, stored);
      }
      // Jackson describes Long and long alike.
      Class<?> type = bean.getBeanClass();
      return checked(type.isPrimitive() && isJacksons(standard) ? standard.handledType() : type,
          standard);
    }

    @Override
    public JsonDeserializer<?> modifyEnumDeserializer(DeserializationConfig config, JavaType type,
        BeanDescription bean, JsonDeserializer<?> standard) {
      return standard instanceof EnumDeserializer
          ? checked(type.getRawClass(), standard) : standard;
    }

    @Override
    public JsonDeserializer<?> modifyReferenceDeserializer(DeserializationConfig config,
        ReferenceType type, BeanDescription bean, JsonDeserializer<?> standard) {
      return checked(type.getRawClass(), standard);
    }

    @Override
    public JsonDeserializer<?> modifyArrayDeserializer(DeserializationConfig config,
        ArrayType type, BeanDescription bean, JsonDeserializer<?> standard) {
      return checked(type.getRawClass(), standard);
    }

    @Override
    public JsonDeserializer<?> modifyCollectionDeserializer(DeserializationConfig config,
        CollectionType type, BeanDescription bean, JsonDeserializer<?> standard) {
      return stored && type.isTypeOrSubTypeOf(Set.class) && isJacksons(standard)
          ? new CountedReader(standard, 0) : standard;
    }

    @Override
    public KeyDeserializer modifyKeyDeserializer(
        DeserializationConfig config, JavaType type, KeyDeserializer standard) {
      return standard instanceof KeyReader ? standard : new KeyReader(type, standard);
    }

    private JsonDeserializer<?> checked(Class<?> type, JsonDeserializer<?> standard) {
      return ScalarReader.checks(type)
          && (isJacksons(standard) || standard instanceof BaseScalarOptionalDeserializer)
          ? new ScalarReader(standard, mapper, type, null) : standard;
    }
  }

  static boolean isJacksons(Object converter) {
    return converter.getClass().getPackageName().startsWith(ObjectMapper.class.getPackageName());
  }
}
