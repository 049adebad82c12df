#include "api/describe/shape_writer.hpp"

#include <algorithm>
#include <array>
#include <set>

#include "api/values/tree.hpp"

namespace shardbus::detail {
namespace {

using OutlineKind = Outline::Kind;

// A reader takes 64 levels, and a labelled member adds one without being checked.
constexpr int kOutlineDepthMax = 60;
// A type may repeat its parts exponentially often. No node takes a description of half this size.
constexpr std::size_t kOutlineBytesMax = std::size_t{128} << 10;

std::string_view wire_name(OutlineKind kind) {
  static constexpr std::array<std::string_view, 22> kNames{
      "any",  "nil",      "bool",    "int",   "float", "str",      "bytes", "time",
      "date", "duration", "decimal", "uuid",  "enum",  "optional", "list",  "set",
      "map",  "union",    "list",    "tuple", "tuple", "record"};
  static_assert(kNames.size() == static_cast<std::size_t>(OutlineKind::record) + 1);
  return kNames.at(static_cast<std::size_t>(kind));
}

bool has_distinct_keys(const Outline& record) {
  std::set<std::string_view> keys;
  return std::ranges::all_of(record.fields, [&keys](const Outline& field) {
    return !field.field.empty() && keys.insert(field.field).second;
  });
}

bool has_key(const Outline& record, std::string_view key) {
  return std::ranges::count(record.fields, key, &Outline::field) > 0;
}

// A field that is drawn from a counter is 0 only the first time.
void keep_what_repeats(Outline& first, const Outline& second) {
  first.is_zero = first.is_zero && second.is_zero;
  if (first.fields.size() != second.fields.size() ||
      (first.kind == OutlineKind::record && !has_distinct_keys(first))) {
    first.kind = OutlineKind::opaque;
    return;
  }
  for (std::size_t i = 0; i < first.fields.size(); ++i)
    keep_what_repeats(first.fields[i], second.fields[i]);
}

Outline sample_of(OutlineOf of) {
  if (of == nullptr) return {};
  try {
    Outline first, second;
    of(first);
    of(second);
    keep_what_repeats(first, second);
    return first;
  } catch (...) {  // from a constructor of the application
    return {};
  }
}

// Empty unless the sample is a zero value.
std::string packed_default(const Outline& field) {
  std::string packed;
  wire::Writer out(packed);
  if (field.kind == OutlineKind::record) {
    out.map(field.fields.size());
    for (const Outline& inner : field.fields) {
      const std::string value = packed_default(inner);
      if (value.empty()) return {};
      out.str(inner.field);
      out.raw(value);
    }
    return packed;
  }
  if (!field.is_zero) return {};
  switch (field.kind) {
    case OutlineKind::boolean:
      return "\xc2";
    case OutlineKind::integer:
    case OutlineKind::real:
    case OutlineKind::duration:
      return {'\0'};
    case OutlineKind::text:
      return "\xa0";
    case OutlineKind::bytes:
      return {'\xc4', '\0'};
    case OutlineKind::optional:
      return "\xc0";
    case OutlineKind::list:
    case OutlineKind::set:
      return "\x90";
    case OutlineKind::map:
      return "\x80";
    default:
      if (field.kind == OutlineKind::enumeration && !field.name.empty()) out.str(field.name);
      return packed;
  }
}

}  // namespace

void ShapeWriter::value(OutlineOf of, bool is_new) {
  write(sample_of(of), is_new ? Origin::made : Origin::unknown);
}

void ShapeWriter::parameters(OutlineOf of, bool strict) {
  const Outline message = sample_of(of);
  const bool is_record = message.kind == OutlineKind::record;
  const bool decides_on_nil = message.kind == OutlineKind::opaque ||
                              message.kind == OutlineKind::optional ||
                              message.kind == OutlineKind::variant;
  if (decides_on_nil || (strict && !is_record)) return write(message, Origin::made);
  open("union", 2);
  out_.str("nil");
  // Without its name, so that renaming the struct makes no new release.
  is_record ? write_record(message, Origin::made, {}) : write(message, Origin::made);
  close();
}

// This follows EventKinds::label.
void ShapeWriter::events(OutlineOf declared, std::span<const EventOutline> further) {
  const Outline event = sample_of(declared);
  const bool takes_any_map = event.kind == OutlineKind::map || has_key(event, kTypeKey);
  if (event.kind == OutlineKind::opaque || (takes_any_map && !further.empty()))
    return out_.str("any");
  const bool is_variant = event.kind == OutlineKind::variant;
  open("union", (is_variant ? event.parts.size() : 1) + further.size());
  if (is_variant) {
    for (const OutlineOf part : event.parts) write_alternative(part);
  } else {
    write(event, Origin::made);
  }
  // The order in which they were noted depends on the compiler.
  std::vector<EventOutline> sorted(further.begin(), further.end());
  std::ranges::stable_sort(sorted, {}, &EventOutline::name);
  for (const EventOutline& kind : sorted) write_labelled(sample_of(kind.event), kind.name);
  close();
}

void ShapeWriter::open(std::string_view kind, std::size_t operands) {
  ++depth_;
  out_.array(1 + operands);
  out_.str(kind);
}

void ShapeWriter::write(const Outline& outline, Origin origin) {
  if (outline.kind < OutlineKind::enumeration) return out_.str(wire_name(outline.kind));
  if (depth_ >= kOutlineDepthMax || packed_.size() > kOutlineBytesMax) return out_.str("any");
  if (outline.kind >= OutlineKind::tuple) return write_struct(outline, origin);
  write_container(outline, origin);
}

void ShapeWriter::write_container(const Outline& outline, Origin origin) {
  const bool makes_its_parts = outline.kind < OutlineKind::array || origin == Origin::made;
  open(wire_name(outline.kind), outline.names.size() + outline.parts.size());
  for (const std::string_view name : outline.names) out_.str(name);
  for (const OutlineOf part : outline.parts)
    outline.kind == OutlineKind::variant ? write_alternative(part) : value(part, makes_its_parts);
  close();
}

// Only values that are made in the same way have the same defaults, and so can share a record.
void ShapeWriter::write_struct(const Outline& outline, Origin origin) {
  const Enclosing self{origin == Origin::made ? outline.type : "", outline.name,
                       outline.kind == OutlineKind::record};
  if (!self.type.empty() && std::ranges::count(enclosing_, self.type, &Enclosing::type) > 0) {
    const auto nearest = std::find_if(
        enclosing_.rbegin(), enclosing_.rend(),
        [&self](const Enclosing& outer) { return outer.is_record && outer.name == self.name; });
    if (nearest == enclosing_.rend() || nearest->type != self.type) return out_.str("any");
    open("ref", 1);
    out_.str(self.name);
    return close();
  }
  if (self.is_record) return write_record(outline, origin, self);
  enclosing_.push_back(self);
  open("tuple", outline.fields.size());
  for (const Outline& field : outline.fields) write(field, std::max(origin, Origin::field));
  close();
  enclosing_.pop_back();
}

// Every field is optional, because msgpack-cxx leaves one that the map lacks as it is.
void ShapeWriter::write_record(const Outline& record, Origin origin, Enclosing as) {
  enclosing_.push_back(as);
  open("record", 2);
  out_.str(as.name);
  out_.array(record.fields.size());
  for (const Outline& field : record.fields) {
    const std::string usual = origin == Origin::unknown ? "" : packed_default(field);
    out_.array(usual.empty() ? 3 : 4);
    out_.str(field.field);
    write(field, std::max(origin, Origin::field));
    out_.boolean(true);
    out_.raw(usual);
  }
  close();
  enclosing_.pop_back();
}

void ShapeWriter::write_alternative(OutlineOf of) {
  const Outline member = sample_of(of);
  const bool is_named = member.kind >= OutlineKind::tuple && !member.name.empty();
  is_named ? write_labelled(member, member.name) : write(member, Origin::made);
}

// This follows with_type_name.
void ShapeWriter::write_labelled(const Outline& member, std::string_view name) {
  const bool stays_a_map = member.kind == OutlineKind::record && !has_key(member, kTypeKey) &&
                           !has_key(member, kValueKey);
  if (stays_a_map || member.kind == OutlineKind::opaque) return write(member, Origin::made);
  enclosing_.push_back({{}, name});
  open("record", 2);
  out_.str(name);
  out_.array(1);
  out_.array(3);
  out_.str(kValueKey);
  write(member, Origin::made);
  out_.boolean(false);
  close();
  enclosing_.pop_back();
}

}  // namespace shardbus::detail
