// Keeps the consequences of a write that the database refuses to its own entity.
#pragma once

#include <deque>
#include <map>
#include <span>

#include "runtime/durable/loader.hpp"

namespace shardbus::runtime {

// The entity goes back to what is stored, and all that depended on its refused changes fails. If
// one call made them, it gets a final error. Otherwise each may be repeated, and a repeat gets a
// write of its own, so that the culprit is found and the others succeed.
class RefusedWrites {
 public:
  RefusedWrites(EntityRuntime& entities, Loader& loader) : entities_(entities), loader_(loader) {}

  // Answers the calls of these entities, whose part of the batch is committed.
  void release(Batch& batch, std::span<const store::EntityWrite> writes);
  // Takes the batch's first write out of it. The shard must still have that batch's lease.
  // False, and nothing is done: the write has only the node's own bookkeeping.
  [[nodiscard]] bool roll_back(Batch& batch, const Status& error);
  // False: the message has to wait, or was refused. The entity is then scheduled again.
  bool admit(Record& record, Work& work, const Letter* letter) {
    return suspects_.empty() || letter == nullptr || examine(record, work, *letter);
  }

 private:
  using Held = core::OutputQueue<Output>::List;

  bool examine(Record& record, Work& work, const Letter& letter);
  void discard_entity(Record& record, const std::string& why);
  void fail(const DurableShard& shard, Held outputs, const Call* culprit, const std::string& why);
  void suspect(const Call& call, std::string verdict);

  EntityRuntime& entities_;
  Loader& loader_;
  // By a hash of entity and operation id. A stored message that was the culprit has its error,
  // because the answer is lost if its sender is the discarded entity itself.
  std::map<std::uint64_t, std::string> suspects_;
  std::deque<std::uint64_t> oldest_first_;
};

}  // namespace shardbus::runtime
