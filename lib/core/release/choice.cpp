#include "core/release/choice.hpp"

#include <algorithm>
#include <array>
#include <optional>

#include "wire/patch.hpp"

namespace shardbus::release {
namespace {

// Whether a record that names its kind in a field of its own is another than this map.
bool contradicts(const Shape& record, const std::vector<Entry>& entries) {
  return std::ranges::any_of(entries, [&record](const Entry& entry) {
    const Field* const field = record.field(entry.name);
    return field != nullptr && field->shape.values.size() == 1 &&
           field->shape.values[0] != shortest(entry.value);
  });
}

std::optional<std::string_view> label_of(const std::vector<Entry>& entries) {
  const auto found = std::ranges::find(entries, "$type", &Entry::name);
  if (found == entries.end() || form_of(found->value) != Form::text) return std::nullopt;
  return wire::Cursor(found->value).bytes(found->value.size());
}

}  // namespace

bool is_one_value(std::string_view bytes) {
  wire::Cursor in(bytes);
  return !bytes.empty() && wire::take_value(in).size() == bytes.size();
}

std::vector<Entry> entries_of(std::string_view map) {
  wire::Cursor in(map);
  std::vector<Entry> entries;
  for (std::uint32_t left = in.map(); left > 0 && in.ok(); --left) {
    const std::string_view key = wire::take_value(in);
    const bool named = form_of(key) == Form::text;
    entries.push_back(
        {key, wire::take_value(in), named ? wire::Cursor(key).bytes(key.size()) : ""});
  }
  return entries;
}

void write_head_like(std::string_view original, std::size_t size, std::string& out) {
  const auto head = static_cast<unsigned char>(original[0]);
  if (head < 0xdc || (head % 2 == 0 && size > UINT16_MAX)) {
    wire::Writer to(out);
    return form_of(original) == Form::map ? to.map(size) : to.array(size);
  }
  std::array<char, 4> count{};
  out.push_back(original[0]);
  out.append(count.data(), wire::store_big_endian(count.data(), size, head % 2 == 0 ? 2 : 4));
}

const Shape* Choice::only_record() const {
  const bool alone = std::ranges::count(members_, Shape::Kind::record, &Shape::kind) == 1;
  return alone ? first(Shape::Kind::record) : nullptr;
}

const Shape* Choice::of(std::string_view value) const {
  const auto found = std::ranges::find_if(members_, [value](const Shape* one) {
    return one->kind == Shape::Kind::enumeration
               ? std::ranges::binary_search(one->values, shortest(value))
               : has_form(one->kind, form_of(value));
  });
  return found == members_.end() ? nullptr : *found;
}

const Shape* Choice::of(const std::vector<Entry>& entries) const {
  const std::optional<std::string_view> label = label_of(entries);
  const Shape* best = nullptr;
  std::ptrdiff_t most = !label && has(Shape::Kind::map) ? 0 : -1;
  for (const Shape* const one : members_) {
    if (one->kind != Shape::Kind::record || (label && one->name != *label)) continue;
    if (contradicts(*one, entries)) continue;
    const std::ptrdiff_t known = std::ranges::count_if(
        entries, [one](const Entry& entry) { return one->field(entry.name) != nullptr; });
    if (known <= most) continue;
    most = known;
    best = one;
  }
  return best != nullptr ? best : first(Shape::Kind::map);
}

const Shape* Choice::first(Shape::Kind kind) const {
  const auto found = std::ranges::find(members_, kind, &Shape::kind);
  return found == members_.end() ? nullptr : *found;
}

const Shape* item_shape(const Shape& array, std::size_t index) {
  if (array.kind != Shape::Kind::tuple) return array.items.data();
  return index < array.items.size() ? &array.items[index] : nullptr;
}

}  // namespace shardbus::release
