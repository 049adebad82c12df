#include "core/release/shape.hpp"

#include <algorithm>
#include <array>

#include "wire/limits.hpp"

namespace shardbus::release {
namespace {

using Kind = Shape::Kind;

constexpr std::array<std::string_view, 21> kKindNames{
    "any",      "nil",  "bool",     "int",     "float", "str",    "bytes",
    "time",     "date", "duration", "decimal", "uuid",  "list",   "set",
    "optional", "map",  "tuple",    "union",   "enum",  "record", "ref"};
constexpr int kShapeDepthMax = 64;
constexpr std::size_t kShapeNameBytesMax = 1024;

std::string_view name_of(Kind kind) {
  return kKindNames.at(static_cast<std::size_t>(kind));
}

Kind kind_named(std::string_view name) {
  const auto* const found = std::ranges::find(kKindNames, name);
  return found == kKindNames.end() ? Kind::any : static_cast<Kind>(found - kKindNames.begin());
}

Shape read_nested(wire::Cursor& in, int depth);

void read_fields(wire::Cursor& in, Shape& record, int depth) {
  for (std::uint32_t left = in.array(); left > 0 && in.ok(); --left) {
    const std::uint32_t items = in.array();
    if (items < 3) return in.fail();
    Field& field = record.fields.emplace_back();
    field.name = in.text(kShapeNameBytesMax);
    field.shape = read_nested(in, depth + 1);
    field.optional = in.boolean();
    if (items > 3) field.default_value = shortest(in.raw());
    if (items > 4) in.skip(items - 4);
  }
  std::ranges::sort(record.fields, {}, &Field::name);
  if (std::ranges::adjacent_find(record.fields, {}, &Field::name) != record.fields.end()) in.fail();
}

bool has_arity(Kind kind, std::uint32_t operands) {
  if (kind == Kind::map || kind == Kind::record) return operands == 2;
  return (kind >= Kind::tuple && kind <= Kind::enumeration) || operands == 1;
}

Shape read_nested(wire::Cursor& in, int depth) {
  if (form_of({in.at(), in.remaining()}) != Form::array) {
    const Kind kind = kind_named(in.text(kShapeNameBytesMax));
    if (kind >= Kind::list) in.fail();
    return Shape(kind);
  }
  std::uint32_t left = in.array();
  if (left-- == 0 || depth > kShapeDepthMax) in.fail();
  Shape shape{kind_named(in.text(kShapeNameBytesMax))};
  if (!in.ok()) return {};
  if (shape.kind < Kind::list) {
    in.skip(left);
  } else if (!has_arity(shape.kind, left)) {
    in.fail();
  } else if (shape.kind >= Kind::record) {
    shape.name = in.text(kShapeNameBytesMax);
    if (shape.kind == Kind::record) read_fields(in, shape, depth);
  } else if (shape.kind == Kind::enumeration) {
    for (; left > 0 && in.ok(); --left) shape.values.push_back(shortest(in.raw()));
    std::ranges::sort(shape.values);
  } else {
    for (; left > 0 && in.ok(); --left) shape.items.push_back(read_nested(in, depth + 1));
  }
  return shape;
}

bool link_within(Shape& shape, std::vector<const Shape*>& records) {
  if (shape.kind == Kind::reference) {
    const auto found =
        std::ranges::find(records.rbegin(), records.rend(), shape.name, &Shape::name);
    if (found != records.rend()) shape.target = *found;
    return shape.target != nullptr;
  }
  const auto links = [&records](Shape& inner) { return link_within(inner, records); };
  if (shape.kind != Kind::record) return std::ranges::all_of(shape.items, links);
  records.push_back(&shape);
  const bool linked = std::ranges::all_of(shape.fields, links, &Field::shape);
  records.pop_back();
  return linked;
}

void write_member(wire::Writer& out, const Shape& shape, bool named, bool labelled) {
  if (shape.kind < Kind::list) return out.str(name_of(shape.kind));
  const std::size_t own = shape.kind == Kind::record ? 2 : (shape.kind == Kind::reference ? 1 : 0);
  out.array(1 + own + shape.items.size() + shape.values.size());
  out.str(name_of(shape.kind));
  if (own > 0) out.str(named || labelled ? shape.name : "");
  for (const std::string& value : shape.values) out.raw(value);
  for (const Shape& item : shape.items) write_member(out, item, named, shape.kind == Kind::one_of);
  if (shape.kind != Kind::record) return;
  out.array(shape.fields.size());
  for (const Field& field : shape.fields) {
    out.array(field.default_value.empty() ? 3 : 4);
    out.str(field.name);
    write_member(out, field.shape, named, false);
    out.boolean(field.optional);
    out.raw(field.default_value);
  }
}

void add_alternatives(const Shape& shape, std::vector<const Shape*>& found) {
  static const Shape kNil{Kind::nil};
  if (shape.kind != Kind::optional && shape.kind != Kind::one_of)
    return found.push_back(&shape.resolved());
  for (const Shape& item : shape.items) add_alternatives(item, found);
  if (shape.kind == Kind::optional) found.push_back(&kNil);
}

template <class Range, class Text>
std::string joined(const Range& all, std::string_view separator, Text text) {
  std::string out;
  for (const auto& one : all) out.append(out.empty() ? "" : separator).append(text(one));
  return out;
}

std::int64_t negative_of(std::string_view packed) {
  if (packed.size() == 1) return static_cast<signed char>(packed[0]);
  const auto width = static_cast<unsigned>(packed.size() - 1);
  const unsigned unused = 64 - 8 * width;
  return static_cast<std::int64_t>(wire::load_big_endian(packed.data() + 1, width) << unused) >>
         unused;
}

bool is_negative(std::string_view integer) {
  const auto head = static_cast<unsigned char>(integer[0]);
  return head >= 0xe0 || (head >= 0xd0 && static_cast<signed char>(integer[1]) < 0);
}

}  // namespace

const Field* Shape::field(std::string_view key) const {
  const auto found = std::ranges::lower_bound(
      fields, key, {}, [](const Field& one) { return std::string_view(one.name); });
  return found != fields.end() && found->name == key ? &*found : nullptr;
}

Shape read_shape(wire::Cursor& in) {
  return read_nested(in, 0);
}

bool link(Shape& root) {
  std::vector<const Shape*> records;
  return link_within(root, records);
}

void write_shape(wire::Writer& out, const Shape& shape, bool named) {
  write_member(out, shape, named, false);
}

std::vector<const Shape*> alternatives(const Shape& shape) {
  std::vector<const Shape*> found;
  add_alternatives(shape, found);
  return found;
}

std::string to_text(const Shape& shape) {
  const auto of_item = [](const Shape& item) { return to_text(item); };
  const auto of_field = [](const Field& field) {
    return field.name + (field.optional ? "?: " : ": ") + to_text(field.shape);
  };
  switch (shape.kind) {
    case Kind::optional:
      return to_text(shape.items[0]) + " | nil";
    case Kind::one_of:
      return joined(shape.items, " | ", of_item);
    case Kind::enumeration:
      return joined(shape.values, " | ", scalar_text);
    case Kind::record:
      return shape.name + "{" + joined(shape.fields, ", ", of_field) + "}";
    case Kind::reference:
      return shape.name;
    default:
      const std::string name(name_of(shape.kind));
      return shape.kind < Kind::list ? name : name + "[" + joined(shape.items, ", ", of_item) + "]";
  }
}

std::string scalar_text(std::string_view packed) {
  wire::Cursor in(packed);
  switch (form_of(packed)) {
    case Form::text:
      return '"' + std::string(in.text(wire::kTextBytesMax)) + '"';
    case Form::integer:
      return is_negative(packed) ? std::to_string(negative_of(packed))
                                 : std::to_string(in.uint(UINT64_MAX));
    case Form::boolean:
      return in.boolean() ? "true" : "false";
    case Form::nil:
      return "nil";
    case Form::real:
      return "a float";
    default:
      return "a value of another type";
  }
}

Form form_of(std::string_view packed) {
  const unsigned head = packed.empty() ? 0xc0 : static_cast<unsigned char>(packed[0]);
  if (head < 0x80 || head >= 0xe0 || (head >= 0xcc && head <= 0xd3)) return Form::integer;
  if (head < 0x90 || head >= 0xde) return Form::map;
  if (head < 0xa0 || head >= 0xdc) return Form::array;
  if (head < 0xc0 || head >= 0xd9) return Form::text;
  if (head < 0xc2) return Form::nil;
  if (head < 0xc4) return Form::boolean;
  if (head < 0xc7) return Form::bytes;
  return head == 0xca || head == 0xcb ? Form::real : Form::extension;
}

bool has_form(Kind kind, Form form) {
  switch (kind) {
    case Kind::nil:
      return form == Form::nil;
    case Kind::boolean:
      return form == Form::boolean;
    case Kind::integer:
    case Kind::duration:
      return form == Form::integer;
    case Kind::real:
      return form == Form::real || form == Form::integer;
    case Kind::text:
    case Kind::date:
    case Kind::decimal:
      return form == Form::text;
    case Kind::uuid:
      return form == Form::text || form == Form::bytes;
    case Kind::bytes:
      return form == Form::bytes;
    case Kind::time:
      return form == Form::extension || form == Form::text;
    case Kind::list:
    case Kind::set:
    case Kind::tuple:
      return form == Form::array;
    case Kind::map:
    case Kind::record:
      return form == Form::map;
    default:
      return kind == Kind::any;
  }
}

std::string shortest(std::string_view packed) {
  wire::Cursor in(packed);
  std::string out;
  wire::Writer to(out);
  if (form_of(packed) == Form::text) {
    to.str(in.bytes(packed.size()));
  } else if (form_of(packed) != Form::integer) {
    out = packed;
  } else if (is_negative(packed)) {
    const std::int64_t value = negative_of(packed);
    if (value >= -32) return {static_cast<char>(value)};
    out.resize(wire::kUintBytesMax, '\xd3');  // one width for all, so that equal means equal bytes
    wire::store_big_endian(out.data() + 1, static_cast<std::uint64_t>(value), 8);
  } else {
    to.uint(in.uint(UINT64_MAX));
  }
  return out;
}

}  // namespace shardbus::release
