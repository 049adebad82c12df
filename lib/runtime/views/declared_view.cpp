#include "runtime/views/declared_view.hpp"

#include <algorithm>
#include <set>

#include "core/release/from_json.hpp"
#include "core/release/view_fields.hpp"

namespace shardbus::runtime {

using release::Shape;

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

FieldType FieldType::keys() const {
  std::vector<const Shape*> shapes;
  for (const Shape* const member : members_) {
    if (member->kind == Kind::map) shapes.push_back(&member->items.front());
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
  for (auto at = history.releases().rbegin(); at != history.releases().rend(); ++at) {
    const release::Release& one = *at;
    if (one.retired) continue;
    const bool declares = one.description->view.kind != Shape::Kind::any;
    if (releases_.empty()) defined_ = one.description->defined;
    if (releases_.empty() && !(defined_ && declares)) return;
    if (declares) releases_.push_back(one.description);
  }
}

Result<FieldType> DeclaredView::field(std::string_view path) const {
  if (releases_.empty()) return FieldType();
  std::vector<const Shape*> views;
  views.reserve(releases_.size());
  for (const release::DescriptionPtr& one : releases_) views.push_back(&one->view);
  const auto shapes = release::shapes_of_field(views, path);
  if (!shapes) return shapes.error();
  return FieldType(*shapes);
}

std::string DeclaredView::restored(std::string_view view) const {
  return releases_.empty() ? std::string(view) : release::as_declared(view, releases_[0]->view);
}

}  // namespace shardbus::runtime
