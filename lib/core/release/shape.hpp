// The declared form of a value (lib/wire/RELEASES.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "wire/cursor.hpp"
#include "wire/writer.hpp"

namespace shardbus::release {

struct Field;

struct Shape {
  // The order is that of the names in shape.cpp.
  enum class Kind : std::uint8_t {
    any,
    nil,
    boolean,
    integer,
    real,
    text,
    bytes,
    time,
    date,
    duration,
    decimal,
    uuid,
    list,
    set,
    optional,
    map,
    tuple,
    one_of,
    enumeration,
    record,
    reference,
  };

  Shape();
  explicit Shape(Kind of);

  [[nodiscard]] const Shape& resolved() const { return target == nullptr ? *this : *target; }
  [[nodiscard]] const Field* field(std::string_view key) const;

  Kind kind;
  std::string name;                 // of a record, or of the one that a reference names
  std::vector<Shape> items;         // of a container, or the members of a union
  std::vector<Field> fields;        // sorted by name
  std::vector<std::string> values;  // of an enumeration; packed in the shortest form, and sorted
  const Shape* target = nullptr;    // of a reference, once it is linked
};

struct Field {
  std::string name;
  Shape shape;
  bool optional = false;
  std::string default_value{};  // packed; empty if it is unknown
};

inline Shape::Shape() : kind(Kind::any) {}
inline Shape::Shape(Kind of) : kind(of) {}

// Stops the cursor at a malformed shape. A kind from a later release is read as `any`.
Shape read_shape(wire::Cursor& in);
// Points each reference to the enclosing record of its name. `root` must not move afterwards.
// False: there is no such record.
bool link(Shape& root);
// Equal shapes give equal bytes. `named`: false leaves out the names that no value contains.
void write_shape(wire::Writer& out, const Shape& shape, bool named = true);

// The shapes that a value may have, without optionals, unions and references.
std::vector<const Shape*> alternatives(const Shape& shape);

// For people, such as `list[{sku: str, note?: str}]`.
std::string to_text(const Shape& shape);
// A packed scalar, such as `"paid"` or `3`.
std::string scalar_text(std::string_view packed);

// The MessagePack families.
enum class Form : std::uint8_t { nil, boolean, integer, real, text, bytes, array, map, extension };
Form form_of(std::string_view packed);
bool has_form(Shape::Kind kind, Form form);
// An integer or a text in its shortest encoding; anything else as it is.
std::string shortest(std::string_view packed);

}  // namespace shardbus::release
