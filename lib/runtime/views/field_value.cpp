#include "runtime/views/field_value.hpp"

#include <charconv>

#include "shardbus/codec.hpp"
#include "wire/cursor.hpp"

namespace shardbus::runtime {
namespace {

using OrderKey = std::optional<std::string>;

bool skip_one_of(std::string_view& text, std::string_view choices) {
  if (text.empty() || choices.find(text.front()) == std::string_view::npos) return false;
  text.remove_prefix(1);
  return true;
}

std::string_view take_digits(std::string_view& text) {
  const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789"));
  text.remove_prefix(digits.size());
  return digits;
}

std::string ordered_bytes(detail::WideInteger number, unsigned width) {
  number += detail::WideInteger{1} << (8 * width - 1);
  std::string bytes;
  while (width-- > 0) bytes += static_cast<char>(number >> (8 * width));
  return bytes;
}

// Sign, exponent and digits, so no precision is lost. Codes such as "007" and "12e4" are not
// numbers, because no decimal type writes them.
OrderKey decimal_key(std::string_view text) {
  const bool negative = skip_one_of(text, "-");
  std::string digits(take_digits(text));
  if (digits.empty() || (digits.size() > 1 && digits[0] == '0')) return {};
  std::int64_t exponent = std::ssize(digits);
  if (skip_one_of(text, ".") && std::ssize(digits += take_digits(text)) == exponent) return {};
  if (skip_one_of(text, "eE")) {
    const bool down = text.starts_with('-');
    const std::string power(skip_one_of(text, "+-") ? take_digits(text) : "");
    if (power.empty() || power.size() > 6) return {};
    exponent += down ? -std::stol(power) : std::stol(power);
  }
  if (!text.empty()) return {};
  const std::size_t zeros = digits.find_first_not_of('0');
  if (zeros == std::string::npos) return "\x80";
  std::string key(1, '\xff');
  key += ordered_bytes(exponent - static_cast<std::int64_t>(zeros), 3);
  key.append(digits, zeros, digits.find_last_not_of('0') + 1 - zeros).push_back('\0');
  if (negative) {
    for (char& byte : key) byte = static_cast<char>(~byte);
  }
  return key;
}

template <class Number>
OrderKey printed_key(Number number) {
  std::array<char, 32> text{};
  return decimal_key(
      {text.data(), std::to_chars(text.data(), text.data() + text.size(), number).ptr});
}

OrderKey number_key(const msgpack::object& value) {
  if (value.type == msgpack::type::POSITIVE_INTEGER) return printed_key(value.via.u64);
  if (value.type == msgpack::type::NEGATIVE_INTEGER) return printed_key(value.via.i64);
  if (value.type == msgpack::type::FLOAT32) return printed_key(static_cast<float>(value.via.f64));
  if (value.type == msgpack::type::FLOAT64) return printed_key(value.via.f64);
  if (value.type == msgpack::type::STR) return decimal_key(value.as<std::string_view>());
  return {};
}

// Forms leave out the seconds and the zone, and a URL turns the plus of an offset into a space.
std::string completed_time(std::string text) {
  if (text[16] != ':') text.insert(16, ":00");
  const std::size_t zone = text.find_first_of("Zz+- ", 19);
  if (zone == std::string::npos) return text + 'Z';
  if (text[zone] == ' ') text[zone] = '+';
  return text;
}

OrderKey time_key(msgpack::object value, bool takes_date) {
  std::string completed;
  if (value.type == msgpack::type::STR) {  // spares most texts the exception
    const auto text = value.as<std::string_view>();
    const bool is_date = takes_date && text.size() == 10;
    if ((!is_date && (text.size() < 16 || text[13] != ':')) || text[4] != '-') return {};
    completed = completed_time(std::string(text) + (is_date ? "T00:00" : ""));
    value.via.str = {static_cast<std::uint32_t>(completed.size()), completed.data()};
  } else if (value.type != msgpack::type::EXT) {
    return {};
  }
  try {
    return ordered_bytes(detail::read_time(value), 12);
  } catch (const msgpack::type_error&) {
    return {};
  }
}

// Empty if it is missing. A nested field comes before a key with a dot.
std::string_view find_field(std::string_view view, std::string_view path) {
  std::string_view found;
  std::size_t shortest = SIZE_MAX;
  wire::Cursor in(view);
  for (std::uint32_t left = in.map(); left > 0 && in.ok(); --left) {
    const std::string_view key = in.bytes(SIZE_MAX);
    std::string_view value = in.raw();
    if (!in.ok() || key.size() > shortest || !path.starts_with(key)) continue;
    if (key.size() < path.size())
      value = path[key.size()] == '.' ? find_field(value, path.substr(key.size() + 1)) : "";
    if (value.empty()) continue;
    found = value;
    shortest = key.size();
  }
  return found;
}

}  // namespace

std::string_view field_of(std::string_view view, std::string_view path) {
  const std::string_view found = find_field(view, path);
  return found.empty() ? pack_nothing() : found;
}

FieldValue::FieldValue(std::string_view packed, TextReading reading) {
  if (wire::Cursor(packed).array() > 0 || wire::Cursor(packed).map() > 0) return;
  msgpack::zone zone(detail::kUnpackZone);
  msgpack::object value;
  try {
    value = detail::payload_tree(zone, packed, true);
  } catch (const msgpack::unpack_error&) {
    return;
  }
  const bool is_text = value.type == msgpack::type::STR;
  if (is_text && !reading.declared) text_ = wire::Cursor(packed).bytes(packed.size());
  if (value.is_nil()) {
    kind_ = Kind::null;
  } else if (value.type == msgpack::type::BOOLEAN) {
    kind_ = Kind::boolean;
    key_ = packed;
  } else if (OrderKey number = is_text && !reading.as_number ? OrderKey() : number_key(value)) {
    kind_ = Kind::number;
    key_ = std::move(*number);
  } else if (OrderKey time =
                 is_text && !reading.as_time ? OrderKey() : time_key(value, reading.declared)) {
    kind_ = Kind::time;
    key_ = std::move(*time);
  } else if (is_text || value.type == msgpack::type::BIN) {
    kind_ = is_text ? Kind::text : Kind::bytes;
    value.convert(key_);
  }
}

bool FieldValue::satisfies(Comparison comparison, const FieldValue& operand) const {
  int order = 0;
  if (kind_ == operand.kind_) {
    order = key_.compare(operand.key_);
  } else if (text_ && operand.text_) {  // such as a time and a date
    order = text_->compare(*operand.text_);
  } else {
    return comparison == Comparison::unequal;
  }
  const std::array holds{order == 0, order != 0, (order < 0), order <= 0, (order > 0), order >= 0};
  return holds.at(static_cast<std::size_t>(comparison));
}

std::string FieldValue::sort_key(bool descending) const {
  std::string key(1, kind_ == Kind::null && !descending ? '\xff' : static_cast<char>(kind_));
  key.append(key_, 0, kSortKeyBytes - 1);
  return key;
}

}  // namespace shardbus::runtime
