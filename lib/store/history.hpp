// What a store remembers of its database, to tell a failover from a return to older data.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>

#include "shardbus/store_records.hpp"

namespace shardbus::store {

// A *run* is a span in which one server cannot have lost a commit. Calls are valid only in the run
// that was admitted last. A new one is admitted if it is on a later timeline, or on the same one
// with everything that was acknowledged. So no commit disappears within a timeline.
//
// Threads: safe from any.
class History {
 public:
  struct Server {
    std::uint64_t run = 0;  // not 0
    std::uint64_t timeline = 0;
    std::map<std::uint64_t, std::uint64_t> commits{};  // the last number of each writer
    // Writers that were last heard of before this may have been removed from `commits`.
    std::int64_t pruned_before_ms = 0;
  };
  enum class Verdict : std::uint8_t {
    intact,
    failed_over,
    rolled_back,
    former_primary,  // this and the next are not admitted
    commits_missing,
  };

  // Renewals are stored as commits of `renewer`, so that an idle node notices a restore too.
  History();
  explicit History(std::uint64_t renewer) : renewer_(renewer) {}

  Verdict admit(const Server& server);
  // What another store of the cluster has got from `timeline`.
  void require(const Timeline& seen, std::int64_t now_ms);
  // False if the run has been replaced meanwhile; the commit must then not be reported as done.
  [[nodiscard]] bool acknowledge(std::uint64_t run, std::uint64_t writer, std::uint64_t number,
                                 std::int64_t now_ms);

  [[nodiscard]] std::uint64_t renewer() const { return renewer_; }
  std::uint64_t next_renewal();
  [[nodiscard]] bool is_current(std::uint64_t run) const;
  // With the commit that was last found missing, or else the last renewal. Its database is 0.
  [[nodiscard]] Timeline timeline(std::int64_t now_ms) const;
  [[nodiscard]] std::uint64_t rollbacks() const;

 private:
  struct Acknowledged {
    std::uint64_t number = 0;
    std::uint64_t renewals = 0;  // begun by then; a server that has a later one has this commit too
    std::int64_t time_ms = 0;
    bool foreign = false;
  };

  const std::uint64_t renewer_;
  std::uint64_t witness_ = renewer_;  // the writer that `timeline` names
  mutable std::mutex mutex_;
  std::map<std::uint64_t, Acknowledged> acknowledged_;  // by writer
  std::uint64_t run_ = 0, timeline_ = 0, required_ = 0, renewals_ = 0, rollbacks_ = 0;
};

}  // namespace shardbus::store
