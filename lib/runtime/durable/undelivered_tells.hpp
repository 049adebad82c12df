// Stores the tells to durable types that a stopping node cannot deliver, as dead letters.
#pragma once

#include <deque>

#include "runtime/durable/document_store.hpp"

namespace shardbus::runtime {

// The letters are stored in the order in which they were added, and need no shard of their type.
// They do not become stored tells, because the later tells of their senders would overtake those.
// A commit in doubt may store a letter twice, but both copies then have one operation id.
class UndeliveredTells {
 public:
  UndeliveredTells(DataContext& context, std::shared_ptr<Completions> completions);

  // False if it has no room. `why` becomes the error of the letter.
  bool add(store::OutboxMessage tell, const Status& why);
  // Starts the next commit if one is due.
  void step();
  // Takes over the letters and the count of this node's former incarnation.
  void succeed(const UndeliveredTells& former);

  [[nodiscard]] QueueSize waiting() const { return {letters_.size(), bytes_}; }
  [[nodiscard]] std::uint64_t stored() const { return stored_; }
  // Whether the last commit failed because of the database.
  [[nodiscard]] bool failing() const { return failing_; }

 private:
  DocumentStore::Writes next_batch(std::int64_t now_ms);
  void on_written(const Status& outcome);

  DataContext& context_;
  DocumentStore store_;
  std::deque<store::DeadLetter> letters_;
  std::size_t bytes_ = 0;
  std::size_t batch_ = 0;  // how many of the first letters the open commit has
  std::uint64_t stored_ = 0;
  Time next_attempt_{};
  bool failing_ = false;
};

}  // namespace shardbus::runtime
