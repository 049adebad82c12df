// Finds out when max_concurrency would deadlock a type whose handlers ask each other.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "core/scheduler/fair_queue.hpp"

namespace shardbus::runtime {

struct Work;
class AskTable;

// For one type with a limit: which of its handlers are in progress, and what they wait for.
class NestedCalls {
 public:
  void on_started(std::uint64_t turn) { running_[turn]; }
  // An entity of this node asks one of the type, on any node.
  void on_asked(std::string_view headers, std::uint64_t slot, AskTable& asks);
  // False: the turn was not counted.
  bool on_ended(std::uint64_t turn) { return !running_.empty() && running_.erase(turn) > 0; }
  // For a turn that is about to be abandoned. It goes on counting until the result is destroyed,
  // on any thread. Null: the turn was not counted.
  std::shared_ptr<const void> outlive(std::uint64_t turn);

  [[nodiscard]] std::size_t running() const { return running_.size(); }
  [[nodiscard]] std::size_t abandoned() const {
    return static_cast<std::size_t>(abandoned_.use_count()) - 1;
  }
  // If so, none of them can end unless one more runs.
  [[nodiscard]] bool all_wait_for_their_type();
  // The entities with a call that a handler of the type waits for.
  [[nodiscard]] core::Line<Work>& awaited() { return awaited_; }

 private:
  void drop_answered(std::vector<std::uint64_t>& slots) const;
  [[nodiscard]] bool is_in_a_chain(std::uint64_t turn) const;

  AskTable* asks_ = nullptr;
  std::map<std::uint64_t, std::vector<std::uint64_t>> running_;  // by turn: slots of such asks
  core::Line<Work> awaited_;
  std::shared_ptr<int> abandoned_ = std::make_shared<int>();  // each such turn holds a copy
};

}  // namespace shardbus::runtime
