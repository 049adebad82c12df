#include "core/traffic/ask_timer.hpp"

#include <algorithm>
#include <utility>

namespace shardbus::core {

void AskTimer::start(const Ask& ask) {
  if (ask.arrived >= period_end_) advance(ask.arrived);
  if (free_ == 0) {
    if (entries_.size() > kOpenMax) return;
    free_ = static_cast<Index>(entries_.size());
    entries_.emplace_back();
  }
  const Index taken = std::exchange(free_, entries_[free_].next);
  entries_[taken] = {ask, std::exchange(heads_[chain_of(ask.slot)], taken)};
}

void AskTimer::remove(Index& link) {
  const Index gone = link;
  link = std::exchange(entries_[gone].next, free_);
  free_ = gone;
}

[[gnu::noinline]] void AskTimer::record(Index& link, Time now) {
  const Ask ask = entries_[link].ask;
  remove(link);
  if (now >= period_end_) advance(now);
  if (ask.into->buckets() == 0) in_use_.push_back(ask.into);
  // The caller has not waited beyond its deadline.
  ask.into->add(std::min(now, ask.deadline) - ask.arrived, ask.weight);
}

[[gnu::noinline]] void AskTimer::advance(Time now) {
  if (now < period_end_) return;
  for (; period_end_ <= now && !in_use_.empty(); period_end_ += kPeriod) {
    for (RecentLatency* const one : in_use_) one->rotate();
    std::erase_if(in_use_, [](const RecentLatency* one) { return one->buckets() == 0; });
  }
  if (in_use_.empty()) period_end_ = now + kPeriod;
  forget_unanswered(now);
}

void AskTimer::forget_unanswered(Time now) {
  constexpr Duration kLongest = std::chrono::minutes(5);
  constexpr Duration kGrace = std::chrono::seconds(5);  // to notice that an ask has expired
  for (Index& head : heads_) {
    for (Index* link = &head; *link != 0;) {
      Entry& entry = entries_[*link];
      if (std::min(entry.ask.deadline, entry.ask.arrived + kLongest) + kGrace < now) {
        remove(*link);
      } else {
        link = &entry.next;
      }
    }
  }
}

}  // namespace shardbus::core
