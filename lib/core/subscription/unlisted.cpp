#include "core/subscription/unlisted.hpp"

namespace shardbus::subscription {

void Unlisted::on_read(const Registry& before, const Registry& after) {
  all_.resize(lost_);
  all_.insert(all_.end(), before.all().begin(), before.all().end());
  std::erase_if(all_, [&after](const Subscription& one) {
    const Subscription* const found = after.find(one.receiver, one.source);
    const bool is_lost = found == nullptr || (found->removed && found->sweeps < one.sweeps);
    return one.removed || !is_lost;
  });
  for (Subscription& one : all_) {
    one.sweep_from.emplace();
    one.doubt_origins();
  }
  lost_ = all_.size();
}

void Unlisted::presume(const std::string& receiver, const std::string& source) {
  if (has(receiver, source)) return;
  all_.push_back({kPresumedNumber, receiver, source});
  all_.back().sweep_from.emplace();
}

void Unlisted::declare_lost(Registry& registry) const {
  for (std::size_t i = 0; i < lost_; ++i) {
    const Subscription& one = all_[i];
    if (registry.find_live(one.receiver, one.source) != nullptr ||
        !registry.declare(one.receiver, one.source, one.spec, 0))
      continue;
    Subscription& added = *registry.find_live(one.receiver, one.source);
    added.since_ms = one.since_ms;
    added.sweeps = std::max(added.sweeps, one.sweeps + 1);
    added.generation = one.generation;
    added.paused = one.paused;
    added.start = one.start;
    added.custody = one.custody;
  }
}

bool Unlisted::has(std::string_view receiver, std::string_view source) const {
  return std::ranges::any_of(all_, [&](const Subscription& one) {
    return one.receiver == receiver && one.source == source;
  });
}

}  // namespace shardbus::subscription
