// The slots from which retry policies make operation ids (PROTOCOL.md, "Slot ids").
#pragma once

#include <array>
#include <memory>
#include <random>

#include "wire/slot_id.hpp"

namespace shardbus::detail {

// Its state is small, because `dlopen` has little room for thread-local variables.
using RetryRandom = std::ranlux48_base;

// Seeded for each thread, and again in a forked child, which must not repeat its parent's ids.
RetryRandom& retry_random();

// Guarantees that the slot's next id is not used before this object ends. Threads: any.
class RetrySlot {
 public:
  // Takes a slot from the process's pool. The id is valid until `discard`.
  std::string_view take();
  // The slot is never used again, so the store keeps its last id.
  void discard();

  struct State;

 private:
  struct GiveBack {
    void operator()(State* state) const;
  };
  std::unique_ptr<State, GiveBack> state_;
};

}  // namespace shardbus::detail
