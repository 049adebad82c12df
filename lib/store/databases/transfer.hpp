// Moves the rows of some shards while nodes write them. Errors are thrown as ResultError.
//
// The copy compares the two databases and writes only what differs. So the same steps start a move,
// resume one, and roll one back. Rows that change meanwhile come from the source's change log.
#pragma once

#include "store/databases/change_log.hpp"
#include "store/databases/cut_over.hpp"

namespace shardbus::store::databases {

// Calls the user's callback, and rests between batches.
struct Pacer {
  void enter(MoveProgress::Stage stage);
  void after_batch(std::size_t scanned);

  const MoveOptions& options;
  const DatabaseAdmin::Progress& callback;
  MoveProgress progress{};
};

class Transfer {
 public:
  Transfer(Fleet& fleet, const Leg& leg, Pacer& pacer);

  // `patient`: an earlier attempt failed while frozen, so the pause may now take longer.
  void run(bool patient);
  [[nodiscard]] bool frozen() const { return frozen_; }

 private:
  using Differing = std::function<void(std::size_t table, const std::vector<ListedRow>& rows)>;
  using Clock = std::chrono::steady_clock;

  void compare(const Differing& handle);
  std::vector<ListedRow> next_difference(const RowTable& table, std::optional<RowKey>& cursor);
  void verify(std::size_t table, const std::vector<ListedRow>& rows);
  bool copy(const RowTable& table, std::span<const RowKey> keys);
  std::optional<std::size_t> catch_up();
  bool try_cut_over(bool patient);
  [[nodiscard]] bool moves(const RowTable& table, const RowKey& key) const {
    return leg_.roots.contains(table.root(key, leg_.shard_count));
  }

  const Leg& leg_;
  Pacer& pacer_;
  CutOver cut_over_;
  Side& source_ = cut_over_.source();
  Side& target_ = cut_over_.target();
  ChangeLog log_{source_};
  bool frozen_ = false;
  std::size_t allowance_ = SIZE_MAX;  // bytes that may still be copied
};

// Counts the rows of the leg's shards in its source. With `remove`, it removes them too.
void sweep(Side& side, const Leg& leg, Pacer& pacer, bool remove);

}  // namespace shardbus::store::databases
