#include "runtime/durable/patch_log.hpp"

#include "base/invariant.hpp"
#include "wire/patch.hpp"

namespace shardbus::runtime {

namespace {

constexpr std::size_t kRowOverhead = 100;

}  // namespace

void PatchLog::load(store::StoredEntity& stored) {
  end();
  for (const store::Event& event : stored.events) {
    if (!stored.state.data || !wire::is_patch(event.data)) break;
    stored_bytes_ += event.data.size() + kRowOverhead;
    last_stored_ = event.revision;
    removes_ = removes_ || wire::removes_entry(event.data);
  }
  wire::merge_stored_patches(stored);
  journal = stored.events.empty() ? Journal::usable : Journal::has_history;
}

bool PatchLog::fits(const store::State& state, const Changes& changes) const {
  return state.data && state.version == changes.version && !changes.state &&
         changes.events.size() == 1 &&
         wire::patch_fits(changes.events[0], unmerged_.empty() ? *state.data : unmerged_.back(),
                          !unmerged_.empty());
}

bool PatchLog::outgrows(const store::State& state, const std::string& patch) const {
  if (state.data->size() + stored_bytes_ + patch.size() <= kChangeBytesMax) return false;
  std::vector<std::string> all = unmerged_;
  all.push_back(patch);
  return wire::merge_patches(*state.data, all).value_or("").size() > kChangeBytesMax;
}

void PatchLog::add(Recovery& stored, Changes& changes, bool may_store) {
  stored_bytes_ += unmerged_.emplace_back(changes.events[0]).size() + kRowOverhead;
  if (may_store && journal == Journal::usable &&
      std::max(stored_bytes_, kSmallState) < stored.state.data->size()) {
    last_stored_ = stored.revision + 1;
    removes_ = removes_ || wire::removes_entry(changes.events[0]);
    return;
  }
  merge(stored.state);
  changes.events.clear();
  changes.state = stored.state.data;
}

void PatchLog::merge(store::State& state) {
  if (unmerged_.empty()) return;
  std::optional<std::string> merged = wire::merge_patches(*state.data, unmerged_);
  invariant(merged.has_value(), "patches that fit can be merged");
  state.data = std::make_shared<const std::string>(std::move(*merged));
  state.revision += std::exchange(unmerged_, {}).size();
}

std::uint64_t PatchLog::end() {
  unmerged_.clear();
  stored_bytes_ = 0;
  removes_ = false;
  return std::exchange(last_stored_, 0);
}

}  // namespace shardbus::runtime
