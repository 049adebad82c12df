#include "runtime/views/declared_view.hpp"

#include <algorithm>
#include <ranges>
#include <set>

#include "core/release/from_json.hpp"
#include "shardbus/detail/nearest.hpp"

namespace shardbus::runtime {
namespace {

using release::Shape;

// The shapes that a path may lead to, and the paths that end where it was lost.
class FieldSearch {
 public:
  explicit FieldSearch(std::string_view path) : path_(path) {}

  void follow(const Shape& shape, std::size_t at) {
    if (!visited_.emplace(&shape, at).second) return;
    for (const Shape* const member : release::alternatives(shape)) {
      if (member->kind == Shape::Kind::any) found.push_back(member);
      if (member->kind == Shape::Kind::map) follow_key(member->items[1], at);
      for (const release::Field& field : member->fields) follow_field(field, at);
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
    const bool is_nested = std::ranges::any_of(release::alternatives(value), [](const Shape* one) {
      return one->kind == Shape::Kind::record || one->kind == Shape::Kind::map;
    });
    const bool has_dot = path_.find('.', at) != std::string_view::npos;
    if (found.size() == before && !(is_nested && has_dot)) found.push_back(&value);
  }

  void follow_field(const release::Field& field, std::size_t at) {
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

}  // namespace

FieldType::FieldType(const std::vector<const Shape*>& shapes) {
  for (const Shape* const shape : shapes) {
    for (const Shape* const member : release::alternatives(*shape)) {
      if (member->kind != Kind::nil) members_.push_back(member);
    }
  }
  if (has({Kind::any})) members_.clear();
}

bool FieldType::has(std::initializer_list<Kind> kinds) const {
  return std::ranges::any_of(
      members_, [kinds](const Shape* one) { return std::ranges::count(kinds, one->kind) > 0; });
}

bool FieldType::has_enumerated(release::Form form) const {
  return std::ranges::any_of(members_, [form](const Shape* one) {
    return std::ranges::count(one->values, form, release::form_of) > 0;
  });
}

bool FieldType::takes(FieldValue::Kind kind) const {
  if (!is_declared()) return true;
  switch (kind) {
    case FieldValue::Kind::boolean:
      return has({Kind::boolean}) || has_enumerated(release::Form::boolean);
    case FieldValue::Kind::number:
      return has({Kind::integer, Kind::real, Kind::duration, Kind::decimal}) ||
             has_enumerated(release::Form::integer);
    case FieldValue::Kind::time:
      return has({Kind::time, Kind::date});
    case FieldValue::Kind::text:
      return has({Kind::text, Kind::uuid}) || has_enumerated(release::Form::text);
    case FieldValue::Kind::bytes:
      return has({Kind::bytes});
    default:
      return kind == FieldValue::Kind::null;
  }
}

bool FieldType::is_scalar() const {
  using enum FieldValue::Kind;
  return std::ranges::any_of(std::array{boolean, number, time, text, bytes},
                             [this](FieldValue::Kind kind) { return takes(kind); });
}

std::vector<std::string> FieldType::choices() const {
  std::vector<std::string> all;
  for (const Shape* const member : members_) {
    if (member->kind != Kind::enumeration) return {};
    all.insert(all.end(), member->values.begin(), member->values.end());
  }
  return all;
}

// The views of an earlier release may have a number as text, where no text is declared now.
TextReading FieldType::reading() const {
  if (!is_declared()) return {};
  const bool only_numbers = takes(FieldValue::Kind::number) && !takes(FieldValue::Kind::text);
  return {true, only_numbers || has({Kind::decimal}), takes(FieldValue::Kind::time)};
}

FieldType FieldType::items() const {
  std::vector<const Shape*> shapes;
  for (const Shape* const member : members_) {
    if (!release::has_form(member->kind, release::Form::array)) continue;
    for (const Shape& item : member->items) shapes.push_back(&item);
  }
  return FieldType(shapes);
}

std::string FieldType::text() const {
  constexpr std::size_t kTypeTextMax = 200;
  std::set<std::string> distinct;
  std::string all;
  for (const Shape* const member : members_) {
    const std::string one = member->kind == Kind::record ? "a record" : release::to_text(*member);
    if (!distinct.insert(one).second) continue;
    if (all.size() + one.size() > kTypeTextMax) return all.empty() ? "a long type" : all + " | ...";
    all += (all.empty() ? "" : " | ") + one;
  }
  return all;
}

DeclaredView::DeclaredView(const release::History& history) {
  for (const release::Release& one : std::views::reverse(history.releases())) {
    if (one.retired) continue;
    const bool declares = one.description->view.kind != Shape::Kind::any;
    if (releases_.empty()) defined_ = one.description->defined;
    if (releases_.empty() && !(defined_ && declares)) return;
    if (declares) releases_.push_back(one.description);
  }
}

Result<FieldType> DeclaredView::field(std::string_view path) const {
  if (releases_.empty()) return FieldType();
  if (path == "$type" || path.ends_with(".$type")) return FieldType();
  FieldSearch search(path);
  for (const release::DescriptionPtr& one : releases_) search.follow(one->view, 0);
  if (search.found.empty()) return no_such_field(path, search.names);
  return FieldType(search.found);
}

std::string DeclaredView::restored(std::string_view view) const {
  return releases_.empty() ? std::string(view) : release::as_declared(view, releases_[0]->view);
}

}  // namespace shardbus::runtime
