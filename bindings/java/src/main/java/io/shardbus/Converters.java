package io.shardbus;

import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.deser.DefaultDeserializationContext;
import com.fasterxml.jackson.databind.deser.std.StdDelegatingDeserializer;
import com.fasterxml.jackson.databind.ser.std.StdDelegatingSerializer;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;

/** Finds the readers and writers that a codec would use, without this package's wrappers. */
final class Converters {
  final Codec codec;
  final DeserializationContext context;
  final SerializerProvider provider;
  private final boolean reads;
  private final boolean writes;

  /** A host only reads a payload, only writes a reply, and does both with what it stores. */
  Converters(Codec codec, boolean reads, boolean writes) {
    this.codec = codec;
    this.reads = reads;
    this.writes = writes;
    context = ((DefaultDeserializationContext) codec.mapper.getDeserializationContext())
        .createDummyInstance(codec.mapper.getDeserializationConfig());
    provider = codec.mapper.getSerializerProviderInstance();
  }

  /** Returns null if such values are not read. */
  JsonDeserializer<?> reader(JavaType type) throws JsonMappingException {
    return reads ? unwrap(context.findContextualValueDeserializer(type, null)) : null;
  }

  /** Returns null if such values are not written. */
  JsonSerializer<?> writer(JavaType type) throws JsonMappingException {
    return writes ? unwrap(provider.findPrimaryPropertySerializer(type, null)) : null;
  }

  /** False if the application converts this class of the JDK in a way of its own. */
  boolean areStandard(JavaType type) throws JsonMappingException {
    JsonSerializer<?> writer = writer(type);
    return !hasOwnReader(type) && isStandard(writer)
        && !(writer instanceof ToStringSerializer
            && (type.isContainerType() || type.isPrimitive()));
  }

  boolean hasOwnReader(JavaType type) throws JsonMappingException {
    return !isStandard(reader(type));
  }

  static JsonDeserializer<?> unwrap(JsonDeserializer<?> reader) {
    return reader instanceof ScalarReader || reader instanceof CountedReader
        || reader instanceof SingletonReader ? unwrap(reader.getDelegatee()) : reader;
  }

  static JsonSerializer<?> unwrap(JsonSerializer<?> writer) {
    return writer instanceof DelegatingWriter own ? unwrap(own.standard) : writer;
  }

  private static boolean isStandard(Object converter) {
    if (converter instanceof StdDelegatingDeserializer
        || converter instanceof StdDelegatingSerializer) {
      return false;
    }
    return converter == null || ValueModel.isJacksons(converter)
        || converter.getClass().getNestHost() == Times.class
        || converter.getClass().getPackageName().equals(Jdk8Module.class.getPackageName());
  }
}
