// Reads a packed value beside its shape.
#pragma once

#include "core/release/shape.hpp"

namespace shardbus::release {

struct Entry {
  std::string_view key, value;  // packed
  std::string_view name;        // the key, if that is a text
};

bool is_one_value(std::string_view bytes);
std::vector<Entry> entries_of(std::string_view map);
// Writes the head of a map or array, at least as wide as that of `original`.
void write_head_like(std::string_view original, std::size_t size, std::string& out);

// The members of a shape, and which of them a value belongs to.
class Choice {
 public:
  explicit Choice(const Shape& shape) : members_(alternatives(shape)) {}

  [[nodiscard]] bool has(Shape::Kind kind) const { return first(kind) != nullptr; }
  [[nodiscard]] bool takes_any() const { return has(Shape::Kind::any); }
  [[nodiscard]] bool is_single() const { return members_.size() == 1; }
  [[nodiscard]] const Shape* only_record() const;
  // For anything but a map. Null if it belongs to none.
  [[nodiscard]] const Shape* of(std::string_view value) const;
  // Without a label, the record that has the most of its keys, or a map if none has any.
  [[nodiscard]] const Shape* of(const std::vector<Entry>& entries) const;

 private:
  [[nodiscard]] const Shape* first(Shape::Kind kind) const;

  std::vector<const Shape*> members_;
};

// The shape of one item of a list, set or tuple; null beyond the end of a tuple.
const Shape* item_shape(const Shape& array, std::size_t index);

}  // namespace shardbus::release
