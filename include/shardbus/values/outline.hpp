// Says what a C++ type looks like to other programs, for the description of a release. A detail of
// entity.hpp.
//
// A Shape cannot serve: it compiles both the encoder and the decoder of its type, while a message
// or a reply may have only one of them, and older programs depend on its layout.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "shardbus/description.hpp"
#include "shardbus/values/shape.hpp"

namespace shardbus::detail {

struct SHARDBUS_EXPORT Outline {
  enum class Kind : std::uint8_t {
    opaque,  // its form is not certain
    nil,
    boolean,
    integer,
    real,
    text,
    bytes,
    time,
    date,
    duration,
    decimal,
    uuid,
    enumeration,  // with SHARDBUS_ENUM_NAMES
    optional,
    list,
    set,
    map,
    variant,
    array,  // a list whose items exist before they are decoded
    pair,   // likewise a std::pair or a std::tuple
    tuple,  // from MSGPACK_DEFINE_ARRAY
    record,
  };

  // Out of line, because every type would otherwise compile them again.
  Outline();
  Outline(Outline&&) noexcept;
  Outline& operator=(Outline&&) noexcept;
  ~Outline();
  void contain(std::initializer_list<OutlineOf> contents);
  void add_name(std::string_view value, bool of_zero);
  Outline& add_field(std::string_view key);
  // Sets `is_zero` from the bytes of a number, unless a constructor may have left them unset.
  void inspect(void* number, std::size_t size);

  Kind kind = Kind::opaque;
  std::string_view type;  // of a struct, in C++
  std::string_view name;  // of a struct, under `$type`; of an enumeration, that of its zero
  std::string field;      // its key in the record that holds it
  std::vector<Outline> fields;
  std::vector<OutlineOf> parts;  // the item, the key and the value, or the alternatives
  std::vector<std::string_view> names;
  bool is_zero = false;        // the sample is 0, false or empty
  bool is_initialised = true;  // no constructor of the application has made the sample
};

template <class... Part>
struct Parts {};

// NOLINTBEGIN(bugprone-branch-clone): discarded constexpr branches look alike
// The types that a container of the standard library, or a Map, holds.
template <class T>
constexpr auto parts_of() {
  if constexpr (Pointer<T>) {
    return Parts<std::remove_cv_t<typename T::element_type>>();
  } else if constexpr (std::is_array_v<T>) {
    return Parts<std::remove_cv_t<std::remove_extent_t<T>>>();
  } else if constexpr (Nullable<T> || Sequence<T> || AnySet<T> || kIsArray<T>) {
    return Parts<std::remove_cv_t<typename T::value_type>>();
  } else if constexpr (AnyMap<T>) {
    return Parts<std::remove_cv_t<typename T::key_type>,
                 std::remove_cv_t<typename T::mapped_type>>();
  } else if constexpr (InstanceOf<T, std::pair, std::tuple, std::variant, msgpack::type::tuple>) {
    return []<template <class...> class Tuple, class... Part>(Tuple<Part...>*) {
      return Parts<std::remove_cvref_t<Part>...>();
    }(static_cast<T*>(nullptr));
  } else {
    return Parts<>();
  }
}

// The application has an adaptor for either direction.
template <class T>
concept HasOwnForm = HasOwnAdaptor<T> ||
    !std::is_base_of_v<msgpack::v2::adaptor::pack<T>, msgpack::adaptor::pack<T>>;

template <class T>
concept ListsItsFields = MacroRecord<T> && !msgpack::has_as<T>::value &&
                         requires(const T& value, FieldLister<Outline>& lister) {
  value.msgpack_pack(lister);
};

template <class T>
constexpr Outline::Kind kind_of_plain_form() {
  using Kind = Outline::Kind;
  if constexpr (std::is_enum_v<T>) {
    if (HasEnumNames<T>) return Kind::enumeration;
    return std::is_same_v<std::underlying_type_t<T>, bool> ? Kind::boolean : Kind::integer;
  } else if constexpr (kIsTextValue<T>) {
    return stored_name<T>() == "Uuid" ? Kind::uuid : Kind::decimal;
  } else if constexpr (Fieldless<T>) {
    return std::is_same_v<T, std::monostate> ? Kind::nil : Kind::record;
  } else if constexpr (InstanceOf<T, std::chrono::duration>) {
    return Kind::duration;
  } else {
    return std::is_same_v<T, std::chrono::year_month_day> ? Kind::date : Kind::time;
  }
}

template <class T, class Item>
constexpr Outline::Kind kind_of_list(Parts<Item> /*parts*/) {
  using Kind = Outline::Kind;
  if ((kIsArray<T> || InstanceOf<T, std::vector>)&&OneOf<Item, char, unsigned char, std::byte>)
    return std::is_array_v<T> && std::is_same_v<Item, char> ? Kind::text : Kind::bytes;
  if (InstanceOf<T, std::set, std::unordered_set>) return Kind::set;
  return kIsArray<T> ? Kind::array : Kind::list;
}

// A struct with a macro counts as a record here. Only its sample shows whether it is one.
template <class T>
constexpr Outline::Kind outline_kind() {
  using Kind = Outline::Kind;
  if constexpr (HasOwnForm<T>) {
    return Kind::opaque;
  } else if constexpr (std::is_integral_v<T>) {
    return std::is_same_v<T, bool> ? Kind::boolean : Kind::integer;
  } else if constexpr (OneOf<T, float, double>) {
    return Kind::real;
  } else if constexpr (OneOf<T, std::string, std::string_view>) {
    return Kind::text;
  } else if constexpr (Nullable<T>) {
    return Kind::optional;
  } else if constexpr (Sequence<T> || AnySet<T> || kIsArray<T>) {
    return kind_of_list<T>(parts_of<T>());
  } else if constexpr (AnyMap<T>) {
    return Kind::map;
  } else if constexpr (ModelVariant<T>) {
    return Kind::variant;
  } else if constexpr (InstanceOf<T, std::pair, std::tuple, msgpack::type::tuple>) {
    return Kind::pair;
  } else if constexpr (ModelValue<T>) {
    return kind_of_plain_form<T>();
  } else {
    return ListsItsFields<T> ? Kind::record : Kind::opaque;
  }
}

template <class T>
void draw(Outline& outline, const T* sample);

template <class T>
void outline_of(Outline& outline) {
  detail::draw<T>(outline, nullptr);
}

template <class T>
void add_listed(Outline& record, std::string_view key, const T& value) {
  detail::draw<T>(record.add_field(key), std::addressof(value));
}

template <class... Part>
void draw_parts(Outline& outline, Parts<Part...> /*parts*/) {
  outline.contain({&outline_of<Part>...});
}

// The sample's constructor may leave members unset, which `inspect` then does not read.
#pragma GCC diagnostic push
#ifndef __clang__
#pragma GCC diagnostic ignored "-Wmaybe-uninitialized"
#endif
template <class T>
void draw_fields(Outline& outline, const T* sample) {
  outline.kind = Outline::Kind::opaque;
  if (sample != nullptr) {
    outline.is_initialised = outline.is_initialised && std::is_aggregate_v<T>;
    ByteCounter counter;
    FieldLister<Outline> lister(counter, outline);
    sample->msgpack_pack(lister);
    // Hand-written code may pack as many items as a member happens to have.
    if (counter.written > 0 || (outline.fields.empty() && !std::is_empty_v<T>))
      outline.kind = Outline::Kind::opaque;
  } else if constexpr (std::is_default_constructible_v<T>) {
    T made = T();
    detail::draw_fields<T>(outline, std::addressof(made));
  }
}
#pragma GCC diagnostic pop

// `sample` is a field of a new struct, or null.
template <class T>
void draw(Outline& outline, [[maybe_unused]] const T* sample) {
  using Kind = Outline::Kind;
  constexpr Kind kKind = outline_kind<T>();
  outline.kind = kKind;
  if constexpr (kKind == Kind::record) {
    constexpr std::string_view kType = cpp_name<T>();
    constexpr std::string_view kName = Named<T> ? stored_name<T>() : "";
    outline.type = kType;
    outline.name = kName;
    if constexpr (!ModelValue<T>) detail::draw_fields<T>(outline, sample);
  } else if constexpr (kKind >= Kind::optional) {
    draw_parts(outline, parts_of<T>());
  } else if constexpr (kKind == Kind::enumeration) {
    for (const auto& [member, name] : shardbus_enum_names(T{}))
      outline.add_name(name, member == T{});
  }
  if constexpr (kKind == Kind::optional) {
    outline.is_zero = sample != nullptr && !*sample;
  } else if constexpr (kKind == Kind::text || kKind == Kind::bytes || kKind == Kind::list ||
                       kKind == Kind::set || kKind == Kind::map) {
    if constexpr (!kIsArray<T>) outline.is_zero = sample != nullptr && sample->empty();
  } else if constexpr (kKind != Kind::opaque && (std::is_scalar_v<T> || kKind == Kind::duration)) {
    outline.inspect(const_cast<std::remove_cv_t<T>*>(sample), sizeof(T));
  }
}

SHARDBUS_EXPORT void outline_of_nil(Outline& outline);
SHARDBUS_EXPORT void outline_of_empty_record(Outline& outline);

// For a whole payload, state or event, which `pack` and `unpack` treat in their own way.
template <class T>
constexpr OutlineOf outline_of_whole() {
  if constexpr (std::is_void_v<T>) {
    return &outline_of_nil;
  } else if constexpr (requires { typename T::SubscribedEvent; }) {
    return nullptr;  // its payload is the node's
  } else if constexpr (!FieldlessMessage<T>) {
    return &outline_of<std::remove_cv_t<T>>;
  } else if constexpr (outline_kind<std::remove_cv_t<T>>() == Outline::Kind::record) {
    return &outline_of<std::remove_cv_t<T>>;
  } else {
    return &outline_of_empty_record;
  }
}
// NOLINTEND(bugprone-branch-clone)

}  // namespace shardbus::detail
