// Answers the `test_` methods of `$node` on a testing node (lib/wire/TESTING.md).
#pragma once

#include <deque>
#include <set>

#include "runtime/data/data_parts.hpp"

namespace shardbus::runtime {

class TestControls {
 public:
  explicit TestControls(DataParts& parts) : parts_(parts), mode_(*parts.context.config.test) {}

  void on_ask(const wire::Message& ask, std::uint64_t slot);
  // At the end of a pass. True: another should follow at once.
  bool step();

 private:
  struct Advance {
    std::uint64_t slot = 0;
    milliseconds left{};
    milliseconds timeout{10'000};  // for what is due at one instant
    Time answer_by{};              // a little before the ask's own timeout, which tells nothing
    Time instant_began{};
    bool placed = false;  // all hosted shards have their owner
  };

  void queue_advance(const wire::Message& ask, std::uint64_t slot);
  void start_at(const wire::Message& ask, std::uint64_t slot);
  void read_dead_letter(const wire::Message& ask, std::uint64_t slot);
  void crash();
  bool proceed(Advance& advance);
  bool wait(const Advance& advance);
  bool finish(const Status& outcome);
  void send_clock(bool flush);
  void answer(std::uint64_t slot, const Status& outcome);

  DataParts& parts_;
  TestMode& mode_;
  std::deque<Advance> advances_;  // both are bounded by the pending asks
  std::vector<std::uint64_t> crashes_;
  std::set<std::uint64_t> flushing_;  // sessions of workers
};

}  // namespace shardbus::runtime
