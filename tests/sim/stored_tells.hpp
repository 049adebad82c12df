// Checks that each acknowledged stored tell is applied, and in order. The books check that no
// request is applied twice.
#pragma once

#include "sim/books.hpp"

namespace shardbus::sim {

class StoredTells {
 public:
  StoredTells(const Books& books, Ledger& ledger) : books_(books), ledger_(ledger) {}

  // For each attempt.
  void sent(std::size_t request, NodeKey sender);
  void acknowledged(std::size_t request);
  // The queue was full. A producer then makes no new messages until that one has got through.
  void refused(std::size_t request);
  [[nodiscard]] bool is_held_back(std::size_t account) const;
  // A write of a queue.
  void landed(const store::EntityWrite& write);
  // See MemoryDatabase::detach_standby.
  std::function<void()> detach_standby();
  // An acknowledged message that is not applied; empty if there is none.
  [[nodiscard]] std::string unfinished() const;
  // Once nothing is unfinished.
  void check_order() const;

 private:
  struct Tell {
    NodeKey sender;
    std::uint64_t sent = 0;  // first; these two are steps
    std::uint64_t acknowledged = UINT64_MAX;
    bool repeated = false;     // before its acknowledgement
    bool may_be_lost = false;  // in a failover

    [[nodiscard]] bool is_owed() const { return acknowledged != UINT64_MAX && !may_be_lost; }
    [[nodiscard]] bool precedes(const Tell& other) const;
  };

  const Books& books_;
  Ledger& ledger_;
  std::map<std::size_t, Tell> tells_;  // by request
  std::set<std::size_t> refused_;
  std::uint64_t steps_ = 0;
};

}  // namespace shardbus::sim
