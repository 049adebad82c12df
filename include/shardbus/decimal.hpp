// `Decimal`: an exact decimal number, such as a price. shardbus.hpp leaves this header out, because
// many applications have a class of that name.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "shardbus/codec.hpp"

namespace shardbus {

// Keeps every digit that any language wrote. It does no arithmetic: compute on `units`.
//
// Threads: a plain value.
class SHARDBUS_EXPORT Decimal {
 public:
  Decimal() = default;
  // Decimal(1250, 2) is 12.50.
  Decimal(std::int64_t units, std::uint8_t scale);
  // Takes "12.50", "-3" or "1.5E+7". Errors: invalid_argument.
  static Result<Decimal> parse(std::string_view text);

  [[nodiscard]] const std::string& text() const { return text_; }
  // The number times 10^scale. Errors: invalid_argument (it has a fraction, or exceeds 64 bits).
  [[nodiscard]] Result<std::int64_t> units(std::uint8_t scale) const;

  // Compares the texts, so 12.5 differs from 12.50.
  friend bool operator==(const Decimal&, const Decimal&) = default;

 private:
  std::string text_ = "0";
};

template <>
inline constexpr bool detail::kIsTextValue<Decimal> = true;

template <>
struct SHARDBUS_EXPORT detail::PlainForm<Decimal> {
  static std::string_view write(const Decimal& value) { return value.text(); }
  static Decimal read(const msgpack::object& object);
};

}  // namespace shardbus
