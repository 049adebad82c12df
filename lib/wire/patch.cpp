#include "wire/patch.hpp"

#include <algorithm>
#include <map>
#include <vector>

#include "shardbus/values/patch_format.hpp"
#include "wire/cursor.hpp"
#include "wire/writer.hpp"

namespace shardbus::wire {

namespace {

constexpr int kPatchDepthMax = 256;

// One place in the state, as it is in each version: the newest first.
using Versions = std::vector<std::string_view>;

unsigned head_of(std::string_view value) {
  return value.empty() ? 0 : static_cast<unsigned char>(value[0]);
}
bool holds_map(std::string_view value) {
  return (head_of(value) & 0xf0) == 0x80 || head_of(value) == 0xde || head_of(value) == 0xdf;
}
bool holds_array(std::string_view value) {
  return (head_of(value) & 0xf0) == 0x90 || head_of(value) == 0xdc || head_of(value) == 0xdd;
}

std::optional<std::string_view> edit_of(std::string_view value) {
  const unsigned head = head_of(value);
  const bool sized = head >= 0xc7 && head <= 0xc9;
  if (!sized && (head < 0xd4 || head > 0xd8)) return std::nullopt;
  const std::size_t type = sized ? 1 + (1U << (head - 0xc7)) : 1;
  if (value.size() <= type || value[type] != detail::kEditExtension) return std::nullopt;
  return value.substr(type + 1);
}

std::string_view take_counting(Cursor& in, std::uint64_t* edits) {
  const char* const begin = in.at();
  for (std::uint64_t left = 1; left > 0 && in.ok(); --left) {
    const std::string_view rest(in.at(), in.remaining());
    if (holds_map(rest)) {
      left += std::uint64_t{2} * in.map();
    } else if (holds_array(rest)) {
      left += in.array();
    } else if (edit_of(in.raw()) && edits != nullptr) {
      ++*edits;
    }
  }
  return in.ok() ? std::string_view(begin, in.at()) : std::string_view();
}

// Empty unless it is exactly one value.
std::string_view whole_state(std::string_view state) {
  Cursor in(state);
  return take_value(in).size() == state.size() ? state : std::string_view();
}

// Empty if the patch is malformed. The count tells edits from extension values of the application.
std::string_view patched_state(std::string_view patch) {
  if (!is_patch(patch)) return {};
  Cursor in(patch.substr(detail::kPatchMarker.size()));
  const bool known = in.uint() == detail::kPatchVersion;
  const std::uint64_t edits = in.uint();
  const std::string_view state = take_value(in);
  const bool valid = known && in.ok() && in.remaining() == 0 && count_edits(state) == edits;
  return valid ? state : std::string_view();
}

// `apply` gets the key and the value, which is empty for a removal.
template <class Apply>
bool for_each_change(std::string_view edit, Apply apply) {
  Cursor in(edit);
  for (std::uint32_t left = in.array(); left > 0 && in.ok(); --left) {
    const std::uint32_t items = in.array(2);
    if (items == 0) return false;
    const std::string_view key = take_value(in);
    apply(key, items == 2 ? take_value(in) : std::string_view());
  }
  return in.ok() && in.remaining() == 0;
}

// The children of a map or an array. A key is the bytes of a map's key, or an index.
using ChildKey = std::pair<std::string_view, std::uint32_t>;
template <class Visit>
void for_each_child(std::string_view value, Visit visit) {
  Cursor in(value);
  const bool keyed = holds_map(value);
  const std::uint32_t size = keyed ? in.map() : in.array();
  for (std::uint32_t i = 0; i < size && in.ok(); ++i) {
    const ChildKey key = keyed ? ChildKey{take_value(in), 0} : ChildKey{{}, i};
    visit(key, take_value(in));
  }
}

// The sum of several edits of one map. Only changed keys are indexed, because they are few.
class MapChanges {
 public:
  void add(std::string_view key, std::string_view value) {
    Change& change = changes_[key];
    if (change.value.empty()) change.order = ++count_;
    change.loses_place |= value.empty();
    change.value = value;
  }

  void write(std::string_view map, std::string& out) {
    std::string entries;
    std::size_t size = 0;
    const auto put = [&](std::string_view key, std::string_view value) {
      if (value.empty()) return;
      entries.append(key).append(value);
      ++size;
    };
    for_each_child(map, [&](const ChildKey& key, std::string_view value) {
      const auto found = changes_.find(key.first);
      if (found == changes_.end()) return put(key.first, value);
      if (!found->second.loses_place) put(key.first, std::exchange(found->second.value, {}));
    });
    std::vector<std::pair<std::string_view, Change>> added(changes_.begin(), changes_.end());
    std::ranges::sort(added, {}, [](const auto& one) { return one.second.order; });
    for (const auto& [key, change] : added) put(key, change.value);
    Writer(out).map(size);
    out += entries;
  }

 private:
  struct Change {
    std::string_view value;
    std::size_t order = 0;
    bool loses_place = false;
  };
  std::map<std::string_view, Change> changes_;
  std::size_t count_ = 0;
};

bool merge_edits(const Versions& versions, std::string& out) {
  auto at = std::ranges::find_if(versions, [](std::string_view one) { return !edit_of(one); });
  if (at == versions.end() || !holds_map(*at)) return false;
  const std::string_view map = *at;
  MapChanges changes;
  while (at != versions.begin()) {
    if (!for_each_change(*edit_of(*--at), [&](auto key, auto value) { changes.add(key, value); }))
      return false;
  }
  changes.write(map, out);
  return true;
}

// Copies the newest version to `out`, and has `resolve` stand in for each edit.
template <class Resolve>
bool walk_edits(const Versions& versions, std::string& out, int depth, const Resolve& resolve) {
  const std::string_view newest = versions.front();
  if (edit_of(newest)) return resolve(versions, out);
  if (depth == kPatchDepthMax) return false;
  std::map<ChildKey, Versions> edited;
  std::vector<Versions*> in_order;
  bool distinct = true;
  for_each_child(newest, [&](const ChildKey& key, std::string_view child) {
    distinct = distinct && count_edits(key.first) == 0 && !edited.contains(key);
    if (count_edits(child) == 0) return;
    in_order.push_back(&(edited[key] = Versions(versions.size())));
    in_order.back()->front() = child;
  });
  for (std::size_t i = 1; i < versions.size(); ++i) {
    for_each_child(versions[i], [&](const ChildKey& key, std::string_view child) {
      if (const auto found = edited.find(key); found != edited.end()) found->second[i] = child;
    });
  }
  if (!distinct) return false;
  const char* copied = newest.data();
  for (const Versions* const child : in_order) {
    out.append(copied, child->front().data());
    if (!walk_edits(*child, out, depth + 1, resolve)) return false;
    copied = child->front().data() + child->front().size();
  }
  out.append(copied, newest.data() + newest.size());
  return true;
}

}  // namespace

std::string_view take_value(Cursor& in) {
  return take_counting(in, nullptr);
}

bool removes_entry(std::string_view patch) {
  bool removes = false;
  for (Cursor in(patch); in.ok() && in.remaining() > 0 && !removes;) {
    const std::string_view rest(in.at(), in.remaining());
    if (holds_map(rest) || holds_array(rest)) {
      (void)(holds_map(rest) ? in.map() : in.array());
    } else if (const auto edit = edit_of(in.raw())) {
      for_each_change(*edit, [&](auto, auto value) { removes |= value.empty(); });
    }
  }
  return removes;
}

std::uint64_t count_edits(std::string_view value) {
  std::uint64_t edits = 0;
  Cursor in(value);
  take_counting(in, &edits);
  return edits;
}

bool is_patch(std::string_view event) {
  return event.starts_with(detail::kPatchMarker);
}

bool patch_fits(std::string_view patch, std::string_view previous, bool previous_is_patch) {
  const Versions both{patched_state(patch),
                      previous_is_patch ? patched_state(previous) : whole_state(previous)};
  std::string unused;
  const auto check = [&](const Versions& place, std::string& /*out*/) {
    const std::string_view before = place[1];
    // The entries of an edited map are copied as they are, so they must not be edits themselves.
    const bool fits = previous_is_patch
                          ? edit_of(before) || (holds_map(before) && count_edits(before) == 0)
                          : holds_map(before);
    return fits && for_each_change(*edit_of(place[0]), [](auto /*key*/, auto /*value*/) {});
  };
  return !both[0].empty() && !both[1].empty() && walk_edits(both, unused, 0, check);
}

std::optional<std::string> merge_patches(std::string_view state,
                                         std::span<const std::string> patches) {
  Versions versions{whole_state(state)};
  for (const std::string& patch : patches) versions.push_back(patched_state(patch));
  if (std::ranges::count(versions, std::string_view()) > 0) return std::nullopt;
  std::ranges::reverse(versions);
  std::string merged;
  if (!walk_edits(versions, merged, 0, merge_edits)) return std::nullopt;
  return merged;
}

void merge_stored_patches(store::StoredEntity& entity) {
  store::State& state = entity.state;
  std::vector<std::string> patches;
  for (store::Event& event : entity.events) {
    if (!state.data || !is_patch(event.data) || event.revision != state.revision + 1) break;
    state.revision = event.revision;
    patches.push_back(std::move(event.data));
  }
  if (patches.empty()) return;
  entity.events.erase(entity.events.begin(), entity.events.begin() + std::ssize(patches));
  if (std::optional<std::string> merged = merge_patches(*state.data, patches)) {
    state.data = std::make_shared<const std::string>(std::move(*merged));
    return;
  }
  entity.fault = {Errc::store_corrupt,
                  "the patches up to revision " + std::to_string(state.revision) +
                      " do not fit the state; upgrade this node, or restore them from a backup"};
}

}  // namespace shardbus::wire
