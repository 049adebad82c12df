// On a testing node, decides when a durable entity gets a new object from its stored data.
//
// That happens just before its next message, and the entity stays active throughout. So its timers
// and its idle time are those that it would have in production.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

class Reloads {
 public:
  // For a durable turn that has run, before it is committed.
  void on_ran(Turn& turn, Changes& changes);
  void forget(const Cell& cell) {
    used_.erase(&cell);
    exempt_.erase(&cell);
  }
  [[nodiscard]] bool is_due(const Work& work, const Letter* next) const {
    return !used_.empty() && next != nullptr && may_replace(work, *next);
  }

 private:
  [[nodiscard]] bool may_replace(const Work& work, const Letter& next) const;

  // The objects that have handled a message, with the calls that they may not have answered yet.
  std::map<const Cell*, std::vector<std::weak_ptr<Call>>> used_;
  // The activations whose hook changed the state when it was repeated, and so must not run again.
  std::set<const Cell*> exempt_;
};

}  // namespace shardbus::runtime
