#include "shardbus/values/shape.hpp"

#include <set>

namespace shardbus::detail {

Shape::Shape(std::string_view cpp_type) : type(cpp_type) {}
Shape::Shape(Shape&&) noexcept = default;
Shape::~Shape() = default;

void Shape::contain(Kind container, std::initializer_list<ShapeOf> contents) {
  kind = container;
  parts = contents;
}

void Shape::add_field(std::string_view field_name, Shape shape) {
  shape.field = field_name;
  fields.push_back(std::move(shape));
}

Status check_complete(const Shape& shape, Completeness wanted) {
  std::set<const Shape*> seen;
  for (std::vector<const Shape*> open{&shape}; !open.empty();) {
    const Shape& at = *open.back();
    open.pop_back();
    if (!seen.insert(&at).second) continue;
    const std::string subject = std::string(at.type) + (at.field.empty() ? "" : " " + at.field);
    if (at.omits_members || (at.may_hide_members && wanted == Completeness::proven)) {
      return {Errc::invalid_argument, subject +
                                          " has a member that would not be stored; list it in "
                                          "MSGPACK_DEFINE_MAP, or move it out of the state"};
    }
    if (at.is_view && wanted >= Completeness::owned) {
      return {
          Errc::invalid_argument,
          subject +
              " would dangle after a recovery; use a type that owns its data, such as std::string"};
    }
    for (const Shape& field : at.fields) open.push_back(&field);
    for (const ShapeOf part : at.parts) open.push_back(&part());
  }
  return {};
}

}  // namespace shardbus::detail
