package io.shardbus;

import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.PropertyName;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.deser.impl.BeanAsArrayDeserializer;
import com.fasterxml.jackson.databind.ser.impl.BeanAsArraySerializer;
import java.lang.System.Logger.Level;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Derives the shapes of lib/wire/RELEASES.md from what a codec does, as texts and lists. It makes
 * no object of the application, so a shape depends on nothing but the code.
 */
final class Shapes {
  static final String ANY = "any";
  static final int DEPTH_MAX = 20; // a level nests up to three shapes, and the node reads 64

  private static final int STEPS_MAX = 8192; // more would not fit a description

  private record Enclosing(JavaType type, String name) {}

  private record Root(Class<?> type, boolean completed, int depth) {}

  private interface Lookup<T> {
    T of(JavaType type, Converters converters) throws JsonMappingException;
  }

  private final Converters converters;
  private final ScalarShapes scalars;
  private final DeserializationConfig config;
  private final Deque<Enclosing> records = new ArrayDeque<>();
  // Introspection is slow, and a class may occur thousands of times in a shape.
  private final Map<Root, Object> roots = new HashMap<>();
  private final Map<JavaType, Variant> variants = new HashMap<>();
  private final Map<JavaType, List<Property>> properties = new HashMap<>();
  private int depthLeft;
  private int stepsLeft;

  Shapes(Converters converters) {
    this.converters = converters;
    scalars = new ScalarShapes(converters);
    config = converters.context.getConfig();
  }

  static boolean isKind(Object shape, String kind) {
    return shape instanceof List<?> list && list.get(0).equals(kind);
  }

  static Object optional(Object shape) {
    return shape.equals(ANY) || isKind(shape, "optional") ? shape : List.of("optional", shape);
  }

  /**
   * Describes the values of a type, apart from null.
   *
   * @param completed whether {@link AddedFields} fills it from the state of a new entity
   * @param depth the levels below which everything is "any"
   */
  Object of(Class<?> type, boolean completed, int depth) {
    Root root = new Root(type, completed, depth);
    if (!roots.containsKey(root)) {
      depthLeft = depth;
      stepsLeft = STEPS_MAX;
      Object shape = describe(config.constructType(type), completed);
      // Members of a variant that contain each other repeat at every level, so it may be too large.
      roots.put(root, stepsLeft < 0 ? of(type, completed, depth - 1) : shape);
    }
    return roots.get(root);
  }

  private <T> T cached(Map<JavaType, T> known, JavaType type, Lookup<T> lookup)
      throws JsonMappingException {
    if (!known.containsKey(type)) {
      known.put(type, lookup.of(type, converters));
    }
    return known.get(type);
  }

  private Object describe(JavaType type, boolean completed) {
    if (depthLeft <= 0 || --stepsLeft < 0) {
      return ANY;
    }
    depthLeft--;
    try {
      Variant variant = cached(variants, type, Variant::of);
      if (variant != null) {
        return union(type, variant, completed);
      }
      if (ScalarShapes.describes(type)) {
        return scalars.of(type, false);
      }
      return type.getContentType() != null
          ? container(type) : record(type, type.getRawClass().getSimpleName(), completed);
    } catch (JsonMappingException | RuntimeException | LinkageError | StackOverflowError e) {
      // The program may never convert such a value, or gets a better error when it does.
      Link.LOG.log(Level.DEBUG, "cannot describe " + type.getRawClass().getName(), e);
      return ANY;
    } finally {
      depthLeft++;
    }
  }

  private Object item(JavaType type) {
    Object shape = describe(type, false);
    return type.isPrimitive() ? shape : optional(shape);
  }

  private Object container(JavaType type) throws JsonMappingException {
    Class<?> raw = type.getRawClass();
    if (!raw.isArray() && !CodeScan.isJdk(raw) || raw == char[].class
        || !converters.areStandard(type) || config.getDefaultPropertyFormat(raw).hasShape()) {
      return ANY;
    }
    if (type.isReferenceType()) {
      return item(type.getContentType());
    }
    if (type.isMapLikeType()) {
      return List.of("map", scalars.of(type.getKeyType(), true), item(type.getContentType()));
    }
    if (config.isEnabled(DeserializationFeature.ACCEPT_SINGLE_VALUE_AS_ARRAY) || converters.provider
        .isEnabled(SerializationFeature.WRITE_SINGLE_ELEM_ARRAYS_UNWRAPPED)) {
      return ANY;
    }
    return List.of(type.isTypeOrSubTypeOf(Set.class) ? "set" : "list", item(type.getContentType()));
  }

  private Object union(JavaType type, Variant variant, boolean completed)
      throws JsonMappingException {
    List<Object> union = new ArrayList<>(List.of("union"));
    for (Map.Entry<String, JavaType> member : variant.members().entrySet()) {
      Object shape = record(member.getValue(), member.getKey(), completed);
      if (!isKind(shape, "record") && !isKind(shape, "ref")) {
        return ANY;
      }
      union.add(shape);
    }
    return union.size() == 1 ? ANY : type.isConcrete() && union.size() == 2 ? union.get(1) : union;
  }

  private Object record(JavaType type, String name, boolean completed) throws JsonMappingException {
    Enclosing self = new Enclosing(type, name);
    if (records.contains(self)) {
      boolean isNearest = records.stream().filter(each -> each.name().equals(name)).findFirst()
          .get().equals(self);
      return isNearest && !isTuple(type) ? List.of("ref", name) : ANY;
    }
    List<Property> all =
        CodeScan.isJdk(type.getRawClass()) ? null : cached(properties, type, Property::allOf);
    if (all == null) {
      return ANY;
    }
    records.push(self);
    try {
      return isTuple(type) ? tuple(all) : List.of("record", name, fields(type, all, completed));
    } finally {
      records.pop();
    }
  }

  private boolean isTuple(JavaType type) throws JsonMappingException {
    return converters.reader(type) instanceof BeanAsArrayDeserializer
        || converters.writer(type) instanceof BeanAsArraySerializer;
  }

  private Object tuple(List<Property> all) throws JsonMappingException {
    List<Object> tuple = new ArrayList<>(List.of("tuple"));
    for (Property property : all) {
      tuple.add(property.hasFormOfType(converters) ? item(property.type()) : ANY);
    }
    return tuple;
  }

  private List<Object> fields(JavaType owner, List<Property> all, boolean completed)
      throws JsonMappingException {
    Map<String, Object> fields = new TreeMap<>();
    for (Property property : all) {
      boolean known = property.hasFormOfType(converters);
      Object shape = known ? valueOf(property, completed) : ANY;
      // Stored data must keep its names, since an older release would not know the new one.
      List<PropertyName> aliases =
          property.writer() == null ? property.reader().findAliases(config) : List.of();
      aliases.stream().map(PropertyName::getSimpleName)
          .forEach(alias -> fields.putIfAbsent(alias, List.of(alias, shape, true)));
      boolean optional = property.reader() == null ? property.mayBeLeftOut()
          : !aliases.isEmpty() || property.isReadIfMissing(converters.context)
              || completed && !property.isRequired();
      List<Object> field = new ArrayList<>(List.of(property.name(), shape, optional));
      // What a new entity has may come from a clock, so a completed field has no default.
      if (optional && known && !completed && aliases.isEmpty() && property.reader() != null
          && property.isBlankIfMissing(owner, converters.context)) {
        addBlank(field, property.type(), shape);
      }
      fields.put(property.name(), field);
    }
    return List.copyOf(fields.values());
  }

  private Object valueOf(Property property, boolean completed) {
    JavaType type = property.type();
    Object shape = describe(type, completed);
    // Any reference may be null, but the node carries added fields only through a plain record.
    // A null there has no fields to carry, and passes the node unchanged.
    boolean carries = completed && isKind(shape, "record") && !property.mayBeLeftOut();
    return type.isPrimitive() || carries ? shape : optional(shape);
  }

  private static void addBlank(List<Object> field, JavaType type, Object shape) {
    if (!type.isPrimitive()) {
      field.add(null);
    } else if (shape.equals("bool")) {
      field.add(false);
    } else if (shape.equals("int") || shape.equals("float")) {
      field.add(0);
    }
  }
}
