// Describes a C++ type as data, so that the library can check stored data against it before
// msgpack-cxx, which skips and rounds in silence, converts it. A detail of codec.hpp.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "shardbus/values/adaptors.hpp"
#include "shardbus/values/field_lister.hpp"

namespace shardbus::detail {

struct Shape;
// A function, so that a type can contain itself.
using ShapeOf = const Shape& (*)();

struct SHARDBUS_EXPORT Shape {
  enum class Kind : std::uint8_t {
    boolean,
    integer,
    float32,
    float64,
    text,
    bytes,
    exact,   // must be written back as it was read, as a time must
    opaque,  // decoded by hand-written code
    optional,
    list,
    map,
    tuple,  // also a record from MSGPACK_DEFINE_ARRAY
    record,
    variant,
  };

  // Out of line, because every stored type would otherwise compile them again.
  explicit Shape(std::string_view cpp_type);
  Shape(Shape&&) noexcept;
  ~Shape();
  void contain(Kind container, std::initializer_list<ShapeOf> contents);
  void add_field(std::string_view field_name, Shape shape);

  Kind kind = Kind::opaque;
  std::string_view type;  // for errors
  std::string_view name;  // under `$type`; empty unless the type is Named
  std::string field;      // its key in the record that holds it
  std::vector<Shape> fields;
  std::vector<ShapeOf> parts;  // the item, the key and the value, or the alternatives
  std::int64_t least = 0;
  std::uint64_t most = UINT64_MAX;  // of an integer, or of the length of a list
  // Decodes the object and packs the result. Null if the type cannot be constructed.
  void (*recode)(const msgpack::object&, msgpack::sbuffer&) = nullptr;
  bool is_view = false;
  bool is_pointer = false;
  bool tracks_changes = false;  // it is a Map
  bool omits_members = false;
  bool may_hide_members = false;  // they cannot be counted
};

// How closely data must fit a shape. Each level includes the ones before it.
enum class Fit : std::uint8_t {
  message,  // it can be converted
  handoff,  // no value changes
  stored,   // no field is dropped
  strict,   // text is not taken for bytes, nor a whole float for an integer
  form,     // it has the very form that the type writes
};

// Errors: decode_failed, with the path. Turns whole floats into the integers that are wanted.
SHARDBUS_EXPORT Status check_fit(const Shape& shape, msgpack::object& data, Fit fit);
// The index of the alternative that holds `data`. Errors: decode_failed.
SHARDBUS_EXPORT Result<std::size_t> pick_alternative(std::span<const ShapeOf> alternatives,
                                                     const msgpack::object& data);

// Each level includes the ones before it.
enum class Completeness : std::uint8_t {
  listed,  // no member is known to be left out
  owned,   // nothing is a view
  proven,  // the members of every class could be counted
};
// Errors: invalid_argument, naming the type that falls short.
SHARDBUS_EXPORT Status check_complete(const Shape& shape, Completeness wanted);

template <class T>
Shape describe(const T* sample);

template <class T>
const Shape& shape_of() {
  // Never destroyed: a static node may save its entities after other static objects have ended.
  static const Shape* const kShape = new Shape(describe<std::remove_cv_t<T>>(nullptr));
  return *kShape;
}

template <class T>
void add_listed(Shape& record, std::string_view key, const T& value) {
  record.add_field(key, describe<T>(std::addressof(value)));
}

template <bool OnlyEmpty>
struct AnyMember {
  template <class T, class = std::enable_if_t<!OnlyEmpty || std::is_empty_v<T>>>
  operator T() const {
    throw std::logic_error("never called");
  }
};

// At most the number of members of the aggregate T. Empty bases do not count.
template <class T, class... Given>
constexpr std::size_t count_members() {
  if constexpr (sizeof...(Given) < 64 && requires { T{Given{}..., AnyMember<false>{}}; }) {
    const bool empty = requires {
      T{Given{}..., AnyMember<true>{}};
    };
    return (empty ? 0 : 1) + count_members<T, Given..., AnyMember<false>>();
  }
  return 0;
}

template <class Derived>
struct AnyBase {
  template <class T,
            class = std::enable_if_t<std::is_base_of_v<T, Derived> && !std::is_same_v<T, Derived>>>
  operator T() const {
    throw std::logic_error("never called");
  }
};

template <class T>
concept FlatAggregate = std::is_aggregate_v<T> && !requires {
  T{AnyBase<T>{}};
};

template <class T>
void describe_record(const T& sample, Shape& shape) {
  ByteCounter counter;
  FieldLister<Shape> lister(counter, shape);
  sample.msgpack_pack(lister);
  if (counter.written > 0) shape.kind = Shape::Kind::opaque;
  if (shape.kind == Shape::Kind::opaque) return;
  using Owner = std::remove_pointer_t<decltype(class_of_member(&T::msgpack_unpack))>;
  shape.omits_members = sizeof(T) > sizeof(Owner);
  shape.may_hide_members = !FlatAggregate<T>;
  if constexpr (std::is_aggregate_v<T>)
    shape.omits_members |= count_members<T>() > (std::is_same_v<T, Owner> ? lister.listed : 1);
}

template <class T>
void recode(const msgpack::object& object, msgpack::sbuffer& buffer) {
  [[maybe_unused]] const T value = decoded<T>(object);
  if constexpr (PacksItself<T> || !UnpacksItself<T>) {
    msgpack::packer<ExactStream>(buffer).pack(value);
  }
}

template <class T>
inline constexpr bool kIsArray = std::is_array_v<T>;
template <class T, std::size_t Size>
inline constexpr bool kIsArray<std::array<T, Size>> = true;
template <class T, class... Choice>
concept OneOf = (std::is_same_v<T, Choice> || ...);

template <class T>
void describe_list(Shape& shape) {
  using Item = std::iter_value_t<decltype(std::begin(std::declval<T&>()))>;
  // NOLINTNEXTLINE(bugprone-sizeof-*)
  if constexpr (kIsArray<T>) shape.most = sizeof(T) / sizeof(Item);
  constexpr bool kContiguous = kIsArray<T> || InstanceOf<T, std::vector>;
  if constexpr (kContiguous && OneOf<Item, char, unsigned char, std::byte>) {
    const bool text = std::is_array_v<T> && std::is_same_v<Item, char>;
    shape.kind = text ? Shape::Kind::text : Shape::Kind::bytes;
  } else {
    shape.contain(Shape::Kind::list, {&shape_of<Item>});
  }
}

template <class T>
void describe_leaf(Shape& shape) {
  shape.may_hide_members = std::is_class_v<T> && !ModelValue<T>;
  shape.is_view = OneOf<T, msgpack::object, msgpack::type::raw_ref, std::span<const char>,
                        std::span<const unsigned char>, std::span<const std::byte>>;
  if constexpr (!std::is_array_v<T> && std::is_move_constructible_v<T> &&
                (std::is_default_constructible_v<T> || msgpack::has_as<T>::value)) {
    shape.recode = &recode<T>;
    if (ModelValue<T> && !kIsTextValue<T>) shape.kind = Shape::Kind::exact;
  }
}

// NOLINTBEGIN(bugprone-branch-clone): discarded constexpr branches look alike
template <class T>
Shape describe([[maybe_unused]] const T* sample) {
  using Kind = Shape::Kind;
  constexpr std::string_view kType = cpp_name<T>();
  Shape shape(kType);
  shape.is_pointer = Pointer<T>;
  shape.tracks_changes = InstanceOf<T, Map>;
  if constexpr (Named<T>) shape.name = stored_name<T>();
  if constexpr (HasOwnAdaptor<T>) {
    describe_leaf<T>(shape);
  } else if constexpr (std::is_integral_v<T>) {
    shape.kind = std::is_same_v<T, bool> ? Kind::boolean : Kind::integer;
    shape.least = std::numeric_limits<T>::min();  // NOLINT(bugprone-signed-char-misuse)
    shape.most = std::numeric_limits<T>::max();
  } else if constexpr (OneOf<T, float, double>) {
    shape.kind = std::is_same_v<T, float> ? Kind::float32 : Kind::float64;
  } else if constexpr (OneOf<T, std::string, std::string_view>) {
    shape.kind = Kind::text;
    shape.is_view = std::is_same_v<T, std::string_view>;
    shape.type = shape.is_view ? "std::string_view" : "std::string";
  } else if constexpr (Nullable<T>) {
    shape.contain(Kind::optional, {&shape_of<std::remove_cvref_t<decltype(**sample)>>});
  } else if constexpr (Sequence<T> || AnySet<T> || kIsArray<T>) {
    describe_list<T>(shape);
  } else if constexpr (AnyMap<T>) {
    shape.contain(Kind::map, {&shape_of<typename T::key_type>, &shape_of<typename T::mapped_type>});
  } else if constexpr (ModelVariant<T>) {
    [&]<class... Part>(const std::variant<Part...>*) {
      shape.contain(Kind::variant, {&shape_of<Part>...});
    }(sample);
  } else if constexpr (InstanceOf<T, std::pair, std::tuple, msgpack::type::tuple>) {
    shape.kind = Kind::tuple;
    [&]<template <class...> class Tuple, class... Part>(const Tuple<Part...>*) {
      (shape.add_field({}, describe<std::remove_cvref_t<Part>>(nullptr)), ...);
    }(sample);
  } else if constexpr (Fieldless<T> && Named<T> && ModelValue<T>) {
    shape.kind = Kind::record;
  } else {
    describe_leaf<T>(shape);
    if constexpr (MacroRecord<T>) {
      if (sample != nullptr) {
        describe_record(*sample, shape);
      } else if constexpr (std::is_default_constructible_v<T>) {
        describe_record(T(), shape);
      }
    }
  }
  return shape;
}
// NOLINTEND(bugprone-branch-clone)

}  // namespace shardbus::detail
