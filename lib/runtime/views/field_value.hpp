// How queries compare and sort the fields of views; lib/docs/frontend/views.md has the rules.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace shardbus::runtime {

enum class Comparison : std::uint8_t {
  equal,
  unequal,
  less,
  at_most,
  greater,
  at_least,
  one_of,
  contains,
  starts_with,
};

// What a text in a field may stand for. The defaults are for a field without a declared type.
struct TextReading {
  bool declared = false;
  bool as_number = true;
  bool as_time = true;  // if it is declared, a date counts as its midnight in UTC
};

// The packed field `a.b` of a packed view, where a key may itself have dots. A missing one is nil.
std::string_view field_of(std::string_view view, std::string_view path);

class FieldValue {
 public:
  // In their sort order. `other` is what cannot be compared, such as a list.
  enum class Kind : char { null, boolean, number, time, text, bytes, other };

  // A cursor contains a sort key, and must fit into a URL. Stored indexes depend on this.
  static constexpr std::size_t kSortKeyBytes = 513;

  // Takes one packed value, and borrows it unless the reading is declared.
  explicit FieldValue(std::string_view packed, TextReading reading = {});

  [[nodiscard]] Kind kind() const { return kind_; }
  // Whether it is a text of no declared type, which compares with such texts of other kinds.
  [[nodiscard]] bool is_guessed() const { return text_.has_value(); }
  // For the six comparisons that have a sign.
  [[nodiscard]] bool satisfies(Comparison comparison, const FieldValue& operand) const;
  // Bytes that only equal values share.
  [[nodiscard]] std::string identity() const { return static_cast<char>(kind_) + key_; }
  // Bytes that sort like the value, with null last in either direction.
  [[nodiscard]] std::string sort_key(bool descending) const;

 private:
  Kind kind_ = Kind::other;
  std::string key_;                       // its bytes order the values of one kind
  std::optional<std::string_view> text_;  // if it was written as text, and its kind is a guess
};

}  // namespace shardbus::runtime
