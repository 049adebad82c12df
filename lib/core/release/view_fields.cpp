#include "core/release/view_fields.hpp"

#include <algorithm>
#include <set>

#include "shardbus/detail/nearest.hpp"

namespace shardbus::release {
namespace {

// The shapes that a path may lead to, and the paths that end where it was lost.
class FieldSearch {
 public:
  explicit FieldSearch(std::string_view path) : path_(path) {}

  void follow(const Shape& shape, std::size_t at) {
    if (!visited_.emplace(&shape, at).second) return;
    for (const Shape* const member : alternatives(shape)) {
      if (member->kind == Shape::Kind::any) found.push_back(member);
      if (member->kind == Shape::Kind::map) follow_key(member->items[1], at);
      for (const Field& field : member->fields) follow_field(field, at);
    }
  }

  std::vector<const Shape*> found;
  std::vector<std::string> names;

 private:
  // A key may have dots, so the rest may be one key, or begin with one.
  void follow_key(const Shape& value, std::size_t at) {
    const std::size_t before = found.size();
    for (std::size_t dot = path_.find('.', at); dot != std::string_view::npos;
         dot = path_.find('.', dot + 1))
      follow(value, dot + 1);
    const bool is_nested = std::ranges::any_of(alternatives(value), [](const Shape* one) {
      return one->kind == Shape::Kind::record || one->kind == Shape::Kind::map;
    });
    const bool has_dot = path_.find('.', at) != std::string_view::npos;
    if (found.size() == before && !(is_nested && has_dot)) found.push_back(&value);
  }

  void follow_field(const Field& field, std::size_t at) {
    const std::string_view rest = path_.substr(at);
    if (rest == field.name) return found.push_back(&field.shape);
    if (rest.starts_with(field.name + '.')) follow(field.shape, at + field.name.size() + 1);
    const std::string name = std::string(path_.substr(0, at)) + field.name;
    if (std::ranges::count(names, name) == 0) names.push_back(name);
  }

  std::string_view path_;
  std::set<std::pair<const Shape*, std::size_t>> visited_;
};

Status no_such_field(std::string_view path, const std::vector<std::string>& names) {
  constexpr std::size_t kNamedMax = 12;
  std::string text = "the view has no field '" + std::string(path) + "'";
  if (const std::string near = detail::nearest(path, names); !near.empty())
    return {Errc::invalid_argument, text + "; did you mean '" + near + "'?"};
  for (std::size_t i = 0; i < std::min(names.size(), kNamedMax); ++i)
    text += (i == 0 ? "; it has " : ", ") + names[i];
  return {Errc::invalid_argument, text + (names.size() > kNamedMax ? ", and more" : "")};
}

bool may_be_scalar(const Shape* shape) {
  return std::ranges::any_of(alternatives(*shape), [](const Shape* one) {
    return one->kind == Shape::Kind::enumeration ||
           (one->kind < Shape::Kind::list && one->kind != Shape::Kind::nil);
  });
}

// Empty if there is none.
std::string fault_of_index(const IndexFields& fields, const Shape& view) {
  if (fields.empty() || fields.size() > Description::kIndexFieldsMax)
    return "it has " + std::to_string(fields.size()) + " fields; name 1 to 4";
  for (const std::string& name : fields) {
    if (name.empty() || name.size() > 256) return "a field's name must have 1 to 256 bytes";
    if (name.starts_with('-')) return "an index serves both directions; leave out the minus";
    if (std::ranges::count(fields, name) > 1) return "it repeats '" + name + "'; name that once";
    const auto shapes = shapes_of_field({&view}, name);
    if (!shapes) return shapes.error().text();
    if (std::ranges::none_of(*shapes, may_be_scalar))
      return "'" + name + "' has no order; index a number, a text, a time or a boolean";
  }
  return {};
}

}  // namespace

Result<std::vector<const Shape*>> shapes_of_field(const std::vector<const Shape*>& views,
                                                  std::string_view path) {
  static const Shape kAny;
  if (path == "$type" || path.ends_with(".$type")) return std::vector{&kAny};
  FieldSearch search(path);
  for (const Shape* const view : views) search.follow(*view, 0);
  if (search.found.empty()) return no_such_field(path, search.names);
  return search.found;
}

std::string index_text(const IndexFields& fields) {
  std::string text;
  for (const std::string& name : fields) text += (text.empty() ? "" : ", ") + name;
  return "(" + text + ")";
}

Status check_indexes(const Description& description) {
  if (description.indexes.size() > Description::kIndexesMax) {
    return {Errc::invalid_argument, "the type has " + std::to_string(description.indexes.size()) +
                                        " indexes; declare at most 8"};
  }
  for (const IndexFields& fields : description.indexes) {
    if (const std::string fault = fault_of_index(fields, description.view); !fault.empty())
      return {Errc::invalid_argument, "the index " + index_text(fields) + " is invalid: " + fault};
  }
  return {};
}

}  // namespace shardbus::release
