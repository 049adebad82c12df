#include "shardbus/decimal.hpp"

#include <charconv>

#include "api/values/tree.hpp"

namespace shardbus {
namespace {

// The number is `digits` times 10^exponent.
struct DecimalParts {
  bool negative = false;
  std::string digits;
  std::int64_t exponent = 0;
};

bool take_minus(std::string_view& text) {
  return text.find_first_of("+-") == 0 && std::exchange(text, text.substr(1))[0] == '-';
}

template <class Number>
bool read_whole(std::string_view text, Number& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size();
}

std::optional<DecimalParts> split_decimal(std::string_view text) {
  DecimalParts parts;
  parts.negative = take_minus(text);
  parts.digits = text.substr(0, text.find_first_of("Ee"));
  if (parts.digits.size() < text.size()) {
    text.remove_prefix(parts.digits.size() + 1);
    parts.exponent = take_minus(text) ? -1 : 1;
    std::uint32_t size = 0;
    if (!read_whole(text, size)) return {};
    parts.exponent *= size;
  }
  if (const std::size_t point = parts.digits.find('.'); point != std::string::npos) {
    parts.digits.erase(point, 1);
    parts.exponent -= static_cast<std::int64_t>(parts.digits.size() - point);
  }
  if (parts.digits.empty() || parts.digits.find_first_not_of("0123456789") != std::string::npos)
    return {};
  return parts;
}

}  // namespace

Decimal::Decimal(std::int64_t units, std::uint8_t scale) : text_(std::to_string(units)) {
  const std::size_t sign = units < 0 ? 1 : 0;
  const std::size_t least = sign + 1 + scale;
  if (text_.size() < least) text_.insert(sign, least - text_.size(), '0');
  if (scale > 0) text_.insert(text_.size() - scale, 1, '.');
}

Result<Decimal> Decimal::parse(std::string_view text) {
  if (!split_decimal(text)) {
    return Status(Errc::invalid_argument,
                  "\"" + std::string(text.substr(0, 64)) + "\" is not a decimal such as 12.50");
  }
  Decimal decimal;
  decimal.text_ = text;
  return decimal;
}

Result<std::int64_t> Decimal::units(std::uint8_t scale) const {
  auto [negative, digits, zeros] = split_decimal(text_).value();
  for (zeros += scale; digits.ends_with('0'); ++zeros) digits.pop_back();
  std::int64_t units = 0;
  if (digits.empty()) return units;
  if (zeros >= 0 && zeros <= std::numeric_limits<std::int64_t>::digits10) {
    digits.append(static_cast<std::size_t>(zeros), '0');
    if (read_whole((negative ? "-" : "") + digits, units)) return units;
  }
  return Status(Errc::invalid_argument, text_.substr(0, 64) +
                                            " is no 64-bit integer at the scale " +
                                            std::to_string(scale) + "; use another scale");
}

Decimal detail::PlainForm<Decimal>::read(const msgpack::object& object) {
  const Result<Decimal> decimal =
      Decimal::parse(is_integer(object) && !StoredScope::active() ? key_text(object)
                                                                  : std::string(text_of(object)));
  if (!decimal) throw msgpack::type_error();
  return *decimal;
}

}  // namespace shardbus
