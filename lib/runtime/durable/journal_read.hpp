// Reads the committed events of several entities in one database.
#pragma once

#include "core/journal/event_tail.hpp"
#include "runtime/durable/store_link.hpp"

namespace shardbus::runtime {

// Each range comes from its entity's tail if that has it, and the others share a call to the store.
class JournalRead {
 public:
  using Done = UniqueFunction<void(Result<std::vector<JournalSlice>>)>;

  // `tail` may be null.
  void add(JournalRange range, const core::EventTail* tail);
  // `done` gets a slice for each range, within a pass and possibly before this returns.
  void send(StoreLink& link, std::uint32_t database, Done done) &&;

 private:
  std::vector<JournalSlice> slices_;
  std::vector<JournalRange> missing_;
  std::vector<std::size_t> places_;  // of `missing_` in `slices_`
};

}  // namespace shardbus::runtime
