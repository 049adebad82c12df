// Payloads: one msgpack value per message, from and to C++ types.
//
// Shape: whatever msgpack-cxx packs (MSGPACK_DEFINE_MAP for own types; other languages then see a
// map). A struct without fields is an empty map: `struct Get {};`, with or without
// MSGPACK_DEFINE_MAP(). A nil or empty payload gives a value-initialised message, so that
// `ask("get")` of a language without the type works. Floats stay floats. Limits: 64 Ki elements per
// array or map, depth 32. lib/docs/entities/values.md lists the further types, such as times and
// variants.
#pragma once

#include <exception>
#include <memory>
#include <msgpack.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <typeinfo>

#include "shardbus/borrowing.hpp"
#include "shardbus/export.hpp"
#include "shardbus/packer.hpp"
#include "shardbus/status.hpp"
#include "shardbus/values/variant.hpp"

// msgpack-cxx cannot expand MSGPACK_DEFINE_MAP() without fields; for whoever includes this it can.
// With fields it stays what it is there.
#undef MSGPACK_DEFINE_MAP_IMPL
#define SHARDBUS_MAP_NO_FIELDS(...) ()
#define SHARDBUS_MAP_FIELDS(...)                                                   \
  MSGPACK_PP_SEQ_TO_TUPLE(MSGPACK_PP_SEQ_FOR_EACH(MSGPACK_DEFINE_MAP_EACH_PROC, 0, \
                                                  MSGPACK_PP_VARIADIC_TO_SEQ(__VA_ARGS__)))
#define SHARDBUS_MAP_PICK(unused, picked, ...) picked
#define MSGPACK_DEFINE_MAP_IMPL(...) /* NOLINT(readability-identifier-naming): theirs */ \
  SHARDBUS_MAP_PICK(~__VA_OPT__(, SHARDBUS_MAP_FIELDS), SHARDBUS_MAP_NO_FIELDS, ~)(__VA_ARGS__)

namespace shardbus {

namespace detail {

// What a small message needs; malloc merges all that is free for a block of 1 KiB or more.
constexpr std::size_t kUnpackZone = 512;

// What `pack` fills on this thread, also while its static objects are destroyed.
SHARDBUS_EXPORT msgpack::sbuffer& pack_buffer();

// Stands around user code that the library runs: it packs into a buffer of its own. A call may run
// others' handlers and callbacks on its thread before it has read what it was given.
class SHARDBUS_EXPORT OwnPackBuffer {
 public:
  OwnPackBuffer() noexcept;
  ~OwnPackBuffer();
  OwnPackBuffer(const OwnPackBuffer&) = delete;
  OwnPackBuffer& operator=(const OwnPackBuffer&) = delete;
};

// The first value of `payload`. It points into `zone`, and with `in_place` also into `payload`.
// A StoredScope lifts the limits above. Throws msgpack::unpack_error.
SHARDBUS_EXPORT msgpack::object payload_tree(msgpack::zone& zone, std::string_view payload,
                                             bool in_place);

// Turns the floats that have whole values into integers. False: there are none.
SHARDBUS_EXPORT bool round_whole_floats(msgpack::object& object);

// What a payload holds, for people: names and kinds, but no value, as logs show it.
SHARDBUS_EXPORT std::string shown(std::string_view payload);

}  // namespace detail

// Packs `value`; the buffer is reused per thread and valid until the next call on this thread by
// the same handler, callback, or caller. Throws std::invalid_argument for a value that has no
// form, such as a duration of 300 years.
template <class T>
std::string_view pack(const T& value) {
  msgpack::sbuffer& buffer = detail::pack_buffer();
  buffer.clear();
  if constexpr (detail::FieldlessMessage<T>) {
    msgpack::packer<msgpack::sbuffer>(buffer).pack_map(0);
  } else {
    msgpack::packer<detail::ExactStream>(buffer).pack(value);
  }
  return {buffer.data(), buffer.size()};
}

inline std::string_view pack_nothing() {
  return std::string_view("\xc0", 1);
}

namespace detail {

struct DecodedMemory {
  std::string payload;
  std::optional<msgpack::zone> zone;
};

inline bool decode_in_place(msgpack::type::object_type /*type*/, std::size_t /*size*/,
                            void* /*user*/) {
  return true;
}

// An integer field takes 2.0, which 0.1.0 sent as an integer.
template <class T>
void convert(msgpack::object& object, T& value) {
  try {
    object.convert(value);
  } catch (const std::bad_cast&) {
    if (!round_whole_floats(object)) throw;
    object.convert(value);
  }
}

// Views in the value point into `zone`, which is made only if there is something to decode, and
// with `decode_in_place` also into `payload`.
template <class T>
Result<T> unpack_into(std::optional<msgpack::zone>& zone, std::string_view payload,
                      msgpack::unpack_reference_func in_place = nullptr) {
  T value{};
  if (payload.empty() || (payload == pack_nothing() && !ModelVariant<T>)) return value;
  try {
    zone.emplace(kUnpackZone);
    msgpack::object object = payload_tree(*zone, payload, in_place != nullptr);
    if constexpr (detail::FieldlessMessage<T>) {
      if (object.type != msgpack::type::MAP) throw msgpack::type_error();
    } else {
      detail::convert(object, value);
    }
    return value;
  } catch (const std::bad_cast&) {  // what msgpack says is only that
    return Status(Errc::decode_failed,
                  "the payload is not of the type asked for: " + detail::shown(payload));
  } catch (const std::exception& error) {
    return Status(Errc::decode_failed, error.what());
  }
}

}  // namespace detail

// Unpacks one value; `payload` is read during the call only. Views in the value point into memory
// that the Result owns. Errors: decode_failed with what did not fit.
template <class T>
Result<T> unpack(std::string_view payload) {
  if constexpr (detail::kCanHoldViews<T>) {
    auto memory = std::make_shared<detail::DecodedMemory>();
    const std::string_view kept = memory->payload = payload;
    Result<T> result = detail::unpack_into<T>(memory->zone, kept, detail::decode_in_place);
    if (!result) return result;
    return {std::move(*result), {std::move(memory), kept, &detail::has_views_into<T>}};
  } else {
    std::optional<msgpack::zone> zone;
    return detail::unpack_into<T>(zone, payload);
  }
}

}  // namespace shardbus
