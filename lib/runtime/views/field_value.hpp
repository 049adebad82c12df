// How queries compare and sort the fields of views; lib/docs/views.md has the rules.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace shardbus::runtime {

enum class Comparison : std::uint8_t { equal, unequal, less, at_most, greater, at_least };

class FieldValue {
 public:
  // In their sort order. `other` is what cannot be compared, such as a list.
  enum class Kind : char { null, boolean, number, time, text, bytes, other };

  // Borrows one packed value.
  explicit FieldValue(std::string_view packed);
  // Borrows the field `a.b` of a packed view. A missing one is null.
  static FieldValue at(std::string_view view, std::string_view path);

  [[nodiscard]] Kind kind() const { return kind_; }
  [[nodiscard]] bool satisfies(Comparison comparison, const FieldValue& operand) const;
  // Bytes that sort like the value, with null last in either direction.
  [[nodiscard]] std::string sort_key(bool descending) const;

 private:
  Kind kind_ = Kind::other;
  std::string key_;                       // its bytes order the values of one kind
  std::optional<std::string_view> text_;  // if it was written as text
};

}  // namespace shardbus::runtime
