#include "shardbus/values/patcher.hpp"

#include <algorithm>
#include <set>

#include "wire/patch.hpp"
#include "wire/writer.hpp"

namespace shardbus::detail {

namespace {

bool reaches_pointer(const Shape& shape, std::set<const Shape*>& seen) {
  if (!seen.insert(&shape).second) return false;
  if (shape.is_pointer || (shape.kind == Shape::Kind::opaque && shape.may_hide_members))
    return true;
  return std::ranges::any_of(shape.fields,
                             [&](const Shape& one) { return reaches_pointer(one, seen); }) ||
         std::ranges::any_of(shape.parts,
                             [&](ShapeOf part) { return reaches_pointer(part(), seen); });
}

}  // namespace

bool has_map_field(const Shape& shape) {
  return shape.tracks_changes ||
         (shape.kind != Shape::Kind::opaque && std::ranges::any_of(shape.fields, has_map_field));
}

bool may_change_through_const(const Shape& shape) {
  std::set<const Shape*> seen;
  return reaches_pointer(shape, seen);
}

SavedAs Patcher::save(const void* state, std::string_view (*pack)(const void*, PatchPass&),
                      std::string& out) {
  PatchPass pass{.whole = unchanged_.empty()};
  std::string_view packed = pack(state, pass);
  if (pass.maps == maps_ && packed == unchanged_) return SavedAs::unchanged;
  if (pass.edits > 0 && (pass.maps != maps_ || wire::count_edits(packed) != pass.edits)) {
    pass = {.whole = true};
    packed = pack(state, pass);
  }
  if (pass.edits > 0) {
    out = kPatchMarker;
    wire::Writer(out).uint(kPatchVersion);
    wire::Writer(out).uint(pass.edits);
  }
  out += packed;
  PatchPass idle;
  unchanged_ = pack(state, idle);
  maps_ = std::move(pass.maps);
  return pass.edits > 0 ? SavedAs::patch : SavedAs::whole;
}

}  // namespace shardbus::detail
