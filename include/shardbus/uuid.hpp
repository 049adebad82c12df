// `Uuid`: a UUID that other languages read as one. shardbus.hpp leaves this header out, because
// many applications have a class of that name.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

#include "shardbus/codec.hpp"

namespace shardbus {

// Threads: a plain value.
struct SHARDBUS_EXPORT Uuid {
  std::array<std::uint8_t, 16> bytes{};

  // Takes the 36 characters in either case. Errors: invalid_argument.
  static Result<Uuid> parse(std::string_view text);
  [[nodiscard]] std::string text() const;

  friend auto operator<=>(const Uuid&, const Uuid&) = default;
};

template <>
inline constexpr bool detail::kIsTextValue<Uuid> = true;

template <>
struct SHARDBUS_EXPORT detail::PlainForm<Uuid> {
  static std::string write(const Uuid& value) { return value.text(); }
  static Uuid read(const msgpack::object& object);
};

}  // namespace shardbus
