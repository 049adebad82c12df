#include "shardbus/values/outline.hpp"

#include <algorithm>

namespace shardbus::detail {

Outline::Outline() = default;
Outline::Outline(Outline&&) noexcept = default;
Outline& Outline::operator=(Outline&&) noexcept = default;
Outline::~Outline() = default;

void Outline::contain(std::initializer_list<OutlineOf> contents) {
  parts = contents;
}

void Outline::add_name(std::string_view value, bool of_zero) {
  if (std::ranges::count(names, value) > 0) return;  // it is read as the earlier member
  names.push_back(value);
  if (of_zero && name.empty()) name = value;
}

Outline& Outline::add_field(std::string_view key) {
  Outline& added = fields.emplace_back();
  added.field = key;
  added.is_initialised = is_initialised;
  return added;
}

void Outline::inspect(void* number, std::size_t size) {
  const auto* const bytes = static_cast<const unsigned char*>(number);
  is_zero = number != nullptr && is_initialised &&
            std::all_of(bytes, bytes + size, [](unsigned char byte) { return byte == 0; });
}

void outline_of_nil(Outline& outline) {
  outline.kind = Outline::Kind::nil;
}

void outline_of_empty_record(Outline& outline) {
  outline.kind = Outline::Kind::record;
}

}  // namespace shardbus::detail
