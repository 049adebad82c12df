// `unpack_stored`: reads the old form of a state or event in TypeOptions::upgrade.
#pragma once

#include <string_view>

#include "shardbus/values/stored.hpp"

namespace shardbus {

// Unlike `unpack`, which is for messages, it refuses data that T would not hold completely, and an
// event of another kind. So a mistake in an upgrade fails the recovery and loses nothing.
//
// Ownership: T must own its data; it may have no views. Threads: safe from any.
// Errors: decode_failed, naming the field.
template <class T>
Result<T> unpack_stored(std::string_view bytes) {
  try {
    T value{};
    detail::StoredData(bytes, detail::Fit::stored).read(value);
    return value;
  } catch (const ResultError& error) {
    return error.status();
  }
}

}  // namespace shardbus
