// The types of a view's fields, as the releases of a defined type declare them.
#pragma once

#include "core/release/history.hpp"
#include "runtime/views/field_value.hpp"

namespace shardbus::runtime {

// Every shape that a field has in some release. It borrows from its DeclaredView.
class FieldType {
 public:
  using Kind = release::Shape::Kind;

  FieldType() = default;  // nothing is declared
  explicit FieldType(const std::vector<const release::Shape*>& shapes);

  [[nodiscard]] bool is_declared() const { return !members_.empty(); }
  [[nodiscard]] bool has(std::initializer_list<Kind> kinds) const;
  // Whether a value of the type can be of this kind; true if nothing is declared.
  [[nodiscard]] bool takes(FieldValue::Kind kind) const;
  [[nodiscard]] bool is_scalar() const;
  // The values that it can have, as texts, if it is an enumeration and nothing else.
  [[nodiscard]] std::vector<std::string> choices() const;
  [[nodiscard]] TextReading reading() const;
  // Of a list, set or tuple.
  [[nodiscard]] FieldType items() const;
  // Of a map.
  [[nodiscard]] FieldType keys() const;
  // Such as "list[str]".
  [[nodiscard]] std::string text() const;

 private:
  [[nodiscard]] bool has_enumerated(release::Form form) const;

  std::vector<const release::Shape*> members_;  // without nil
};

// It keeps the descriptions that it needs, and is never changed.
class DeclaredView {
 public:
  DeclaredView() = default;  // nothing is declared
  // Nothing is declared unless the latest live release is defined, and describes its view.
  explicit DeclaredView(const release::History& history);

  [[nodiscard]] bool is_defined() const { return defined_; }
  // Errors: invalid_argument, with the nearest name, if no release has that field.
  [[nodiscard]] Result<FieldType> field(std::string_view path) const;
  // A stored view has only text as keys. This gives it the declared ones.
  [[nodiscard]] std::string restored(std::string_view view) const;

 private:
  bool defined_ = false;
  std::vector<release::DescriptionPtr> releases_;  // the latest first
};

}  // namespace shardbus::runtime
