// msgpack adaptors for the kinds in lib/docs/entities/values.md that msgpack-cxx lacks or reads
// inexactly.
// Include codec.hpp instead of this file.
//
// They are in msgpack's older namespaces, which the current one falls back on. So an adaptor that
// an application has written for the same type still wins, and its stored data keeps its form.
#pragma once

#include <array>
#include <chrono>
#include <cmath>
#include <ctime>
#include <limits>
#include <string>
#include <vector>

#include "shardbus/packer.hpp"
#include "shardbus/status.hpp"

// Writes an enum by name instead of by number. Put it in the enum's namespace:
// SHARDBUS_ENUM_NAMES(Stage, {Stage::open, "OPEN"}, {Stage::paid, "PAID"})
#define SHARDBUS_ENUM_NAMES(Enum, ...)                                      \
  [[maybe_unused]] constexpr auto shardbus_enum_names(Enum) {               \
    return std::to_array<std::pair<Enum, std::string_view>>({__VA_ARGS__}); \
  }

namespace shardbus::detail {

__extension__ using WideInteger = __int128;
constexpr std::int64_t kNanosecondsPerSecond = 1'000'000'000;

// The functions that read throw msgpack::type_error, and those that write UnpackableValue.
SHARDBUS_EXPORT WideInteger read_time(const msgpack::object& object);  // nanoseconds since 1970
SHARDBUS_EXPORT std::timespec timestamp_of(WideInteger nanoseconds);
SHARDBUS_EXPORT std::chrono::year_month_day read_date(std::string_view text);
SHARDBUS_EXPORT std::string date_text(std::chrono::year_month_day date);
// Sorts the items of a packed array: numbers by value, texts by their bytes, others as packed.
SHARDBUS_EXPORT std::string sorted_items(std::string_view array);

template <class Duration>
Duration from_nanoseconds(WideInteger nanoseconds) {
  using Unit = std::ratio_divide<typename Duration::period, std::nano>;
  using Count = typename Duration::rep;
  if constexpr (std::is_floating_point_v<Count>) {
    return Duration(static_cast<Count>(static_cast<long double>(nanoseconds) * Unit::den /
                                       static_cast<long double>(Unit::num)));
  } else {
    const WideInteger scaled = nanoseconds * Unit::den;
    const WideInteger count = scaled / Unit::num - (scaled % Unit::num < 0 ? 1 : 0);
    if (count != static_cast<Count>(count)) throw msgpack::type_error();
    return Duration(static_cast<Count>(count));
  }
}

template <class Duration>
WideInteger to_nanoseconds(Duration duration) {
  using Unit = std::ratio_divide<typename Duration::period, std::nano>;
  WideInteger nanoseconds = 0;
  if constexpr (std::is_floating_point_v<typename Duration::rep>) {
    const auto exact = static_cast<long double>(duration.count()) * Unit::num / Unit::den;
    if (!(std::abs(exact) < 1e30L)) throw UnpackableValue("a time or duration is not finite");
    nanoseconds = static_cast<WideInteger>(std::round(exact));
  } else {
    nanoseconds = WideInteger{duration.count()} * Unit::num / Unit::den;
  }
  if (from_nanoseconds<Duration>(nanoseconds) != duration)
    refuse_if_stored(cpp_name<Duration>(), "has a fraction of a nanosecond; round it");
  return nanoseconds;
}

// How a type is written as a simpler one, and read back.
template <class T>
struct PlainForm {};

template <class Duration>
struct PlainForm<std::chrono::sys_time<Duration>> {
  using Time = std::chrono::sys_time<Duration>;
  static std::timespec write(Time time) {
    return timestamp_of(to_nanoseconds(time.time_since_epoch()));
  }
  static Time read(const msgpack::object& object) {
    return Time(from_nanoseconds<Duration>(read_time(object)));
  }
};

template <InstanceOf<std::chrono::duration> T>
struct PlainForm<T> {
  static std::int64_t write(T duration) {
    const WideInteger nanoseconds = to_nanoseconds(duration);
    if (nanoseconds != static_cast<std::int64_t>(nanoseconds))
      throw UnpackableValue("a duration is longer than 292 years; use an optional for no limit");
    return static_cast<std::int64_t>(nanoseconds);
  }
  static T read(const msgpack::object& object) {
    return from_nanoseconds<T>(object.as<std::int64_t>());
  }
};

template <>
struct PlainForm<std::chrono::year_month_day> {
  static std::string write(std::chrono::year_month_day date) { return date_text(date); }
  static std::chrono::year_month_day read(const msgpack::object& object) {
    return read_date(object.as<std::string_view>());
  }
};

template <class T>
concept HasEnumNames = requires(T value) {
  shardbus_enum_names(value);
};
template <class T>
concept Enumeration = std::is_enum_v<T>;

template <Enumeration T>
struct PlainForm<T> {
  static auto write(T value) {
    const auto number = static_cast<std::underlying_type_t<T>>(value);
    if constexpr (HasEnumNames<T>) {
      for (const auto& [member, name] : shardbus_enum_names(value)) {
        if (member == value && read(msgpack::object(name)) == value) return std::string_view(name);
      }
      throw UnpackableValue(std::string(cpp_name<T>()) + " has no name of its own for " +
                            std::to_string(number) + "; add one to SHARDBUS_ENUM_NAMES");
    } else {
      return number;
    }
  }
  static T read(const msgpack::object& object) {
    if constexpr (HasEnumNames<T>) {
      for (const auto& [member, name] : shardbus_enum_names(T{})) {
        if (name == object.as<std::string_view>()) return member;
      }
      throw msgpack::type_error();
    } else {
      return static_cast<T>(object.as<std::underlying_type_t<T>>());
    }
  }
};

template <class T>
concept Fieldless = std::is_class_v<T> && FieldlessMessage<T> && !UnpacksItself<T>;

template <Fieldless T>
struct PlainForm<T> {
  static msgpack::object write(T /*value*/) {
    msgpack::object object;
    if (!std::is_same_v<T, std::monostate>) object.type = msgpack::type::MAP;
    object.via.map = {};
    return object;
  }
  static T read(const msgpack::object& object) {
    if (object.type != write({}).type) throw msgpack::type_error();
    return {};
  }
};

template <class T>
concept HasPlainForm = requires {
  &PlainForm<T>::read;
};

// msgpack-cxx leaves a field that the data lacks uninitialised in these, drops a comparator's
// state, reverses equal keys, and keeps parts of what a sequence held before.
template <class T>
concept Refilled = AnySet<T> || AnyMap<T> || Sequence<T> || InstanceOf<T, std::optional> ||
    std::is_same_v<T, std::unique_ptr<typename T::element_type>>;

template <class T>
T decoded(const msgpack::object& object) {
  if constexpr (msgpack::has_as<T>::value) {
    return object.as<T>();
  } else {
    T value = T();
    object.convert(value);
    return value;
  }
}

template <class T>
void refill(const msgpack::object& object, T& into) {
  if constexpr (Sequence<T>) {
    into.clear();
    msgpack::v1::adaptor::convert<T>()(object, into);
  } else if constexpr (Nullable<T>) {
    into.reset();
    if (object.is_nil()) return;
    if constexpr (Pointer<T>) {
      into = std::make_unique<typename T::element_type>();
    } else if constexpr (requires { into.emplace(); }) {
      into.emplace();
    } else {  // GCC may not know that a nested struct has a default constructor
      into.emplace(typename T::value_type());
    }
    object.convert(*into);
  } else if constexpr (AnyMap<T>) {
    if (object.type != msgpack::type::MAP) throw msgpack::type_error();
    into.clear();
    for (const auto& [key, value] : object.via.map) {
      if constexpr (InstanceOf<T, Map>) {
        into.insert_or_assign(decoded<typename T::key_type>(key),
                              decoded<typename T::mapped_type>(value));
      } else {
        value.convert(into.emplace_hint(into.end(), std::piecewise_construct,
                                        std::forward_as_tuple(decoded<typename T::key_type>(key)),
                                        std::tuple<>())
                          ->second);
      }
    }
  } else {
    if (object.type != msgpack::type::ARRAY) throw msgpack::type_error();
    into.clear();
    for (const auto& item : object.via.array)
      into.insert(into.end(), decoded<typename T::value_type>(item));
  }
  if constexpr (AnySet<T> || AnyMap<T>) {
    if (into.size() != (AnyMap<T> ? object.via.map.size : object.via.array.size))
      refuse_if_stored(cpp_name<T>(), "would merge entries that are stored apart");
  }
}

template <class Packer>
Packer& append_packed(Packer& packer, std::string_view bytes) {
  return packer.pack_bin_body(bytes.data(), msgpack::checked_get_container_size(bytes.size()));
}

}  // namespace shardbus::detail

namespace msgpack::v1::adaptor {

template <shardbus::detail::HasPlainForm T>
struct pack<T, void> {
  template <class Stream>
  msgpack::packer<Stream>& operator()(msgpack::packer<Stream>& to, const T& value) const {
    return to.pack(shardbus::detail::PlainForm<T>::write(value));
  }
};

template <shardbus::detail::HasPlainForm T>
struct convert<T, void> {
  using OfValueModel = void;
  const msgpack::object& operator()(const msgpack::object& from, T& value) const {
    value = shardbus::detail::PlainForm<T>::read(from);
    return from;
  }
};

// These releases bring their own adaptors for time points, which would win over those above. They
// read no text and no unit longer than a second.
#if MSGPACK_VERSION_MAJOR >= 5
template <class Duration>
struct as<std::chrono::sys_time<Duration>> {};

template <class Duration>
struct pack<std::chrono::sys_time<Duration>> {
  auto& operator()(auto& to, std::chrono::sys_time<Duration> time) const {
    return to.pack(shardbus::detail::PlainForm<decltype(time)>::write(time));
  }
};

template <class Duration>
struct convert<std::chrono::sys_time<Duration>> {
  using OfValueModel = void;
  using Time = std::chrono::sys_time<Duration>;
  const msgpack::object& operator()(const msgpack::object& from, Time& time) const {
    time = shardbus::detail::PlainForm<Time>::read(from);
    return from;
  }
};
#endif

}  // namespace msgpack::v1::adaptor

namespace msgpack::v2::adaptor {

template <shardbus::detail::Refilled T>
struct convert<T, void> {
  const msgpack::object& operator()(const msgpack::object& from, T& value) const {
    shardbus::detail::refill(from, value);
    return from;
  }
};

// Equal sets must be equal messages, or the repeat of an operation would be a conflict.
template <shardbus::detail::InstanceOf<std::unordered_set, std::unordered_multiset> T>
struct pack<T, void> {
  template <class Stream>
  msgpack::packer<Stream>& operator()(msgpack::packer<Stream>& to, const T& set) const {
    namespace own = shardbus::detail;
    if (own::StoredScope::active()) return v1::adaptor::pack<T>()(to, set);
    msgpack::sbuffer items(own::kSmallBuffer);
    msgpack::packer<own::ExactStream> exact(items);
    v1::adaptor::pack<T>()(exact, set);
    return own::append_packed(to, own::sorted_items({items.data(), items.size()}));
  }
};

}  // namespace msgpack::v2::adaptor
