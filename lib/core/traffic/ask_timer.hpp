// Times sampled asks from their arrival to their reply.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "core/traffic/recent_latency.hpp"

namespace shardbus::core {

// A reply is recognised by its address alone. So it does not matter who sends it or what has held
// it up, and the asks that are not timed carry nothing extra.
class AskTimer {
 public:
  static constexpr std::size_t kOpenMax = 16384;
  static constexpr Duration kPeriod = std::chrono::seconds(15);

  struct Ask {
    std::uint64_t node = 0;  // these two are the address of its reply
    std::uint64_t slot = 0;
    Time arrived{};
    Time deadline = kNever;
    RecentLatency* into = nullptr;  // must stay valid while the timer is used
    std::uint32_t weight = 1;
  };

  // Does nothing while kOpenMax asks are being timed.
  void start(const Ask& ask);
  // `clock()` gives the time, and is called only for an ask that is being timed.
  template <class Clock>
  void stop(std::uint64_t node, std::uint64_t slot, Clock clock) {
    for (Index* link = &heads_[chain_of(slot)]; *link != 0; link = &entries_[*link].next) {
      const Ask& ask = entries_[*link].ask;
      if (ask.slot == slot && ask.node == node) return record(*link, clock());
    }
  }
  // Ages the distributions, and forgets asks that were cancelled or answered by another node. Call
  // it before reading them.
  void advance(Time now);

 private:
  using Index = std::uint16_t;  // into `entries_`; 0: none
  static constexpr unsigned kChainBits = 13;
  struct Entry {
    Ask ask;
    Index next = 0;
  };

  static std::size_t chain_of(std::uint64_t slot) {
    return (slot * 0x9e3779b97f4a7c15ULL) >> (64 - kChainBits);
  }
  void record(Index& link, Time now);
  void remove(Index& link);
  void forget_unanswered(Time now);

  std::vector<Entry> entries_ = std::vector<Entry>(1);
  std::vector<RecentLatency*> in_use_;  // all that are not empty
  Time period_end_{};
  Index free_ = 0;
  std::array<Index, std::size_t{1} << kChainBits> heads_{};
};

}  // namespace shardbus::core
