// Builds, repairs and removes the indexes of one database, a page at a time.
#pragma once

#include <mutex>

#include "store/session.hpp"

namespace shardbus::store {

// All progress is stored, so any node continues it, and several may try at once.
// Threads: `want` from any; the others from one at a time.
class IndexBuilder {
 public:
  IndexBuilder(LogSink log, std::string location)
      : log_(std::move(log)), location_(std::move(location)) {}

  void want(std::shared_ptr<const IndexesByType> wanted);
  // After failures it declines ever more turns, because each attempt may delay commits.
  bool wants_step();
  // False: nothing is left to do for now. Throws ResultError.
  bool step(Session& session);
  // Logs when steps begin to fail.
  void report(const Status& outcome);

 private:
  [[nodiscard]] std::shared_ptr<const IndexesByType> wanted() const;
  bool add_missing(IndexTables& tables, const IndexesByType& all,
                   const std::vector<StoredIndex>& stored);
  bool fill(IndexTables& tables, const StoredIndex& index, const WantedIndex& wanted);
  void log(std::string_view event, const std::string& type, const WantedIndex& index) const;

  const LogSink log_;
  const std::string location_;
  std::size_t turn_ = 0;
  std::uint32_t failures_ = 0, rests_ = 0;
  mutable std::mutex mutex_;
  std::shared_ptr<const IndexesByType> wanted_;  // null: none
};

}  // namespace shardbus::store
