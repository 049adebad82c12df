// One condition of a query.
#pragma once

#include <set>

#include "runtime/views/declared_view.hpp"

namespace shardbus::runtime {

// Borrows the query's payload.
struct Condition {
  // `operand` is one packed value. Throws ResultError (invalid_argument) for a condition that has
  // no meaning for the type, so that a mistake never looks like an empty result.
  static Condition of(std::string_view field, std::string_view sign, std::string_view operand,
                      const FieldType& type);
  // Throws the same if that shows only in a view without declared types.
  [[nodiscard]] bool holds_for(std::string_view view) const;

  std::string_view field;
  Comparison comparison;
  FieldValue operand;
  TextReading reading{};               // of the field, or for `contains` of its items
  std::set<std::string> identities{};  // for `in`
  std::optional<std::string> text{};   // to search a text for, or a map's keys
};

}  // namespace shardbus::runtime
