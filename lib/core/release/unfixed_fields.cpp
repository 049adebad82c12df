#include "core/release/unfixed_fields.hpp"

#include <algorithm>
#include <functional>

#include "wire/fields.hpp"

namespace shardbus::release {
namespace {

// Empty unless `map` has that key.
std::string_view stored_field(std::string_view map, std::string_view name) {
  wire::Cursor in(map);
  for (std::uint32_t pairs = in.map(); pairs > 0 && in.ok(); --pairs) {
    const std::string_view key = wire::Cursor(in.raw()).bytes(map.size());
    const std::string_view value = in.raw();
    if (key == name) return value;
  }
  return {};
}

// `find` gives the stored record, and is called only for a field that was added.
bool lacks_added_field(const Shape& own, const Shape& earlier,
                       const std::function<std::string_view()>& find) {
  return std::ranges::any_of(own.fields, [&](const Field& field) {
    const auto find_field = [&] { return stored_field(find(), field.name); };
    const Field* const former = earlier.field(field.name);
    if (former != nullptr) return lacks_added_field(field.shape, former->shape, find_field);
    return find_field().empty();
  });
}

}  // namespace

bool has_unfixed_field(const History& history, std::uint64_t digest, const Recovery& stored) {
  const Release* const own = history.find(digest);
  if (own == nullptr || !own->description->defined ||
      own->description->persistence != Persistence::events ||
      (!stored.state.data && stored.events.empty()))
    return false;
  const std::string_view snapshot = stored.state.data ? std::string_view(*stored.state.data) : "";
  return std::ranges::any_of(history.releases(), [&](const Release& other) {
    return other.number < own->number &&
           lacks_added_field(own->description->state, other.description->state,
                             [snapshot] { return snapshot; });
  });
}

}  // namespace shardbus::release
