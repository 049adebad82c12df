// The events of one entity that a node has committed and has yet to pass on.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "shardbus/store_records.hpp"

namespace shardbus::core {

// Each revision comes out once and in order: from memory if it was kept, and otherwise through a
// read of the store. So the store is never asked for an event of which there is a copy.
class UnsentEvents {
 public:
  struct Taken {
    std::vector<store::Event> events;
    std::uint64_t steps = 0;  // the events, and the runs of revisions without one
  };

  // `bytes` counts the memory of all instances, and must outlive them.
  UnsentEvents(std::uint64_t after, std::size_t& bytes)
      : first_(after + 1), last_(after), bytes_(bytes) {}
  UnsentEvents(const UnsentEvents&) = delete;
  UnsentEvents& operator=(const UnsentEvents&) = delete;
  ~UnsentEvents() { forget_after(0); }

  // Adds the revisions of a commit. Those since the last one are another node's to send, and are
  // passed over if `bytes_max` leaves room to note that. False: the database has lost commits, and
  // their revisions are given out again.
  bool add(std::uint64_t after, std::uint64_t last, std::size_t bytes_max);
  // For a revision of that commit; that of an erase has no event. False: it does not fit.
  bool keep(std::uint64_t revision, std::optional<store::Event>&& event, std::size_t bytes_max);

  // Takes what is next as far as it was kept, in up to `most` steps. Not during a read.
  Taken take(std::uint64_t most);
  // Gives the last revision to read, from `first`, which must be one that was not kept.
  std::uint64_t begin_read(std::uint64_t most);
  // A read may end early, and an empty one says that its whole range is gone. Gives the number of
  // revisions that are missing, or nothing if the events may be those of lost commits.
  std::optional<std::uint64_t> end_read(std::span<const store::Event> events);

  [[nodiscard]] std::uint64_t first() const { return first_; }
  [[nodiscard]] bool is_first_kept() const {
    return !kept_.empty() && kept_.begin()->first == first_;
  }
  [[nodiscard]] bool empty() const { return first_ > last_; }

 private:
  // An event, or the revisions up to `last` that have none to send.
  struct Kept {
    std::uint64_t last = 0;
    std::optional<store::Event> event{};

    [[nodiscard]] std::size_t memory() const;
  };

  bool insert(std::uint64_t first, Kept&& kept, std::size_t bytes_max);
  void forget_after(std::uint64_t revision);

  std::uint64_t first_, last_;
  std::uint64_t read_to_ = 0;           // 0 without a read, or if that is outdated
  std::map<std::uint64_t, Kept> kept_;  // by first revision
  std::size_t& bytes_;
};

}  // namespace shardbus::core
