// A node's search for moves that the first database has lost; see lost_moves.hpp.
#pragma once

#include "store/databases/lost_moves.hpp"
#include "store/databases/routing.hpp"

namespace shardbus::store::databases {

// Compares each added database with the first, once for each run of the first one's server, because
// only a new run can lack commits. Threads: safe from any.
class MoveRecovery : public std::enable_shared_from_this<MoveRecovery> {
 public:
  MoveRecovery(std::shared_ptr<Routing> routing, DriverOptions options)
      : routing_(std::move(routing)), options_(std::move(options)) {}

  // On a thread of the first database's pool. Once in a run, it waits up to the timeout for the
  // added ones, and passes over those that fail. Errors of the first are thrown as ResultError.
  void compare_all(Connection& first, std::uint64_t run);
  // Begins the comparisons that are due, also those that have failed. It does not block.
  void maintain();

 private:
  struct Comparison {
    std::uint64_t done_in = 0, tried_in = 0;  // runs
    bool busy = false;                        // `maintain` has begun one
  };

  void read(std::uint32_t number, Store::Done<ArrivalsByType> done);
  void compare(Connection& first, std::uint64_t run, std::uint32_t number,
               const ArrivalsByType& arrivals);
  std::vector<LostMove> correct_directory(Connection& first, std::uint32_t number,
                                          const ArrivalsByType& arrivals);
  void log(LogLevel level, std::string_view event, std::uint32_t number, const std::string& rest);

  // Gives the result of `use(Comparison&)`, under the lock.
  template <class Use>
  auto with(std::uint32_t number, Use use) {
    const std::lock_guard lock(mutex_);
    return use(comparisons_[number]);
  }

  const std::shared_ptr<Routing> routing_;
  const DriverOptions options_;
  std::mutex mutex_;
  std::map<std::uint32_t, Comparison> comparisons_;  // by database
};

}  // namespace shardbus::store::databases
