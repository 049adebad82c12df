#include "core/release/from_json.hpp"

#include <array>
#include <bit>
#include <charconv>
#include <cmath>

#include "core/release/choice.hpp"
#include "wire/patch.hpp"

namespace shardbus::release {
namespace {

// Empty unless the text is how an integer of 64 bits is printed.
std::string packed_integer(std::string_view text) {
  std::string packed;
  const char* const end = text.data() + text.size();
  std::uint64_t natural = 0;
  std::int64_t negative = 0;
  if (std::from_chars(text.data(), end, natural).ptr == end && std::to_string(natural) == text) {
    wire::Writer(packed).uint(natural);
  } else if (std::from_chars(text.data(), end, negative).ptr == end &&
             std::to_string(negative) == text) {
    const bool small = negative >= INT32_MIN;  // TypeScript reads 64 bits as a bigint
    packed.resize(small ? 5 : 9, small ? '\xd2' : '\xd3');
    wire::store_big_endian(packed.data() + 1, static_cast<std::uint64_t>(negative), small ? 4 : 8);
  }
  return packed;
}

std::string declared_scalar(std::string_view value, const Choice& choice, bool is_key) {
  constexpr std::size_t kExactDigits = 15;  // a longer float may have been rounded
  if (choice.takes_any() || choice.of(value) != nullptr) return std::string(value);
  const bool is_text = form_of(value) == Form::text;
  const std::string digits =
      is_key && is_text ? std::string(wire::Cursor(value).bytes(value.size())) : number_text(value);
  const bool is_exact = form_of(value) != Form::real || digits.size() <= kExactDigits;
  if (!is_exact) return std::string(value);
  if (std::string whole = packed_integer(digits); !whole.empty() && choice.of(whole) != nullptr)
    return whole;
  if (digits.empty() || !choice.has(Shape::Kind::decimal)) return std::string(value);
  std::string decimal;
  wire::Writer(decimal).str(digits);
  return decimal;
}

void write_declared(std::string_view value, const Shape* shape, int depth, std::string& out);

void write_declared_map(std::string_view value, const Choice& choice, int depth, std::string& out) {
  const std::vector<Entry> entries = entries_of(value);
  const Shape* const own = choice.of(entries);
  if (own == nullptr) return (void)out.append(value);
  write_head_like(value, entries.size(), out);
  for (const Entry& entry : entries) {
    if (own->kind == Shape::Kind::map) {
      out.append(declared_scalar(entry.key, Choice(own->items[0]), true));
      write_declared(entry.value, &own->items[1], depth + 1, out);
      continue;
    }
    const Field* const field = own->field(entry.name);
    write_declared(entry.value, field == nullptr ? nullptr : &field->shape, depth + 1,
                   out.append(entry.key));
  }
}

void write_declared(std::string_view value, const Shape* shape, int depth, std::string& out) {
  constexpr int kDeclaredDepthMax = 64;
  if (shape == nullptr || depth > kDeclaredDepthMax) return (void)out.append(value);
  const Choice choice(*shape);
  if (choice.takes_any()) return (void)out.append(value);
  if (form_of(value) == Form::map) return write_declared_map(value, choice, depth, out);
  const Shape* const own = choice.of(value);
  if (form_of(value) != Form::array || own == nullptr)
    return (void)out.append(declared_scalar(value, choice, false));
  wire::Cursor in(value);
  const std::uint32_t size = in.array();
  write_head_like(value, size, out);
  for (std::uint32_t i = 0; i < size; ++i)
    write_declared(wire::take_value(in), item_shape(*own, i), depth + 1, out);
}

}  // namespace

std::string as_declared(std::string_view value, const Shape& shape) {
  if (!is_one_value(value)) return std::string(value);
  std::string out;
  write_declared(value, &shape, 0, out);
  return out;
}

std::string number_text(std::string_view packed) {
  if (form_of(packed) == Form::integer) return scalar_text(packed);
  if (form_of(packed) != Form::real) return {};
  std::uint64_t bits = 0;
  for (const char byte : packed.substr(1)) bits = bits << 8U | static_cast<unsigned char>(byte);
  std::array<char, 400> text{};
  const auto print = [&text](auto number) {
    if (!std::isfinite(number)) return std::string();
    char* const end = text.data() + text.size();
    return std::string(text.data(),
                       std::to_chars(text.data(), end, number, std::chars_format::fixed).ptr);
  };
  return packed[0] == '\xca' ? print(std::bit_cast<float>(static_cast<std::uint32_t>(bits)))
                             : print(std::bit_cast<double>(bits));
}

}  // namespace shardbus::release
