// Watchers of the bank's accounts, which follow WATCHES.md through clients and nodes.
#pragma once

#include "sim/account.hpp"
#include "sim/world.hpp"

namespace shardbus::sim {

// Checks that no watcher sees an uncommitted, older or repeated value, and that all end on the
// latest.
class Watchers {
 public:
  Watchers(World& world, Branch& branch, std::size_t accounts);

  // A watcher that lacks the latest value; empty if there is none.
  [[nodiscard]] std::string behind() const;
  void close() { closed_ = true; }

 private:
  struct Watcher {
    std::size_t account = 0;
    std::uint64_t pick = 0;  // see World::call_from
    Caller* via = nullptr;   // while an ask is open
    std::uint64_t asks = 0;
    std::string cursor{}, last_error{};
    std::optional<std::size_t> seen{};
    std::uint64_t floor = 0;
  };

  void revive_later(Watcher& watcher);
  void poll(Watcher& watcher);
  void on_answer(Watcher& watcher, const ReplyView& reply);

  World& world_;
  Branch& branch_;
  std::deque<Watcher> watchers_;
  bool closed_ = false;
};

}  // namespace shardbus::sim
