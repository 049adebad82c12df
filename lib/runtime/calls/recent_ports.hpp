// The reply ports that durable entities have kept so recently that a move still waits for them.
#pragma once

#include <algorithm>
#include <deque>
#include <map>

#include "runtime/calls/call.hpp"

namespace shardbus::runtime {

// It owns no call, and forgets the oldest ports when it is full.
class RecentPorts {
 public:
  void add(const CallPtr& call, Time now, Duration wait) {
    while (!by_age_.empty() && (by_age_.size() >= kMax || by_age_.front()->second.until <= now)) {
      ports_.erase(by_age_.front());
      by_age_.pop_front();
    }
    by_age_.push_back(ports_.emplace(key_of(call->shard, call->entity), Port{call, now + wait}));
  }
  void clear() {
    by_age_.clear();
    ports_.clear();
  }

  [[nodiscard]] bool any_unanswered(std::uint64_t shard, std::string_view entity, Time now) const {
    if (ports_.empty()) return false;
    const auto [first, last] = ports_.equal_range(key_of(shard, entity));
    return std::any_of(first, last, [&](const auto& one) {
      const CallPtr call = one.second.call.lock();
      return now < one.second.until && call != nullptr && call->slot != 0 && call->entity == entity;
    });
  }

 private:
  static constexpr std::size_t kMax = 65'536;

  struct Port {
    std::weak_ptr<Call> call;
    Time until;
  };
  using Key = std::pair<std::uint64_t, std::size_t>;
  using Ports = std::multimap<Key, Port>;

  static Key key_of(std::uint64_t shard, std::string_view entity) {
    return {shard, std::hash<std::string_view>{}(entity)};
  }

  Ports ports_;
  std::deque<Ports::iterator> by_age_;
};

}  // namespace shardbus::runtime
