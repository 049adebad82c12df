// What a store remembers of its database, to tell a failover from a return to older data.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>

#include "shardbus/store_records.hpp"
#include "store/switchover_vote.hpp"

namespace shardbus::store {

// A *run* is a span in which one server cannot have lost a commit. Calls are valid only in the run
// that was admitted last. A new one is admitted if it is on a later timeline, or on the same one
// with everything that was acknowledged. So no commit disappears within a timeline.
//
// Promotions order only the servers of one *system*. A dump, a logical replica or an upgraded
// server is another, and is judged by its contents, unless an operator has accepted it.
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
    std::uint64_t system = 0;                          // see ServerMark
    std::map<std::uint64_t, std::int64_t> times_ms{};  // of `commits`

    // Whether it has every commit of the other, apart from those that it may have pruned.
    [[nodiscard]] bool includes(const Server& other) const;
  };
  enum class Verdict : std::uint8_t {
    intact,
    failed_over,
    rolled_back,
    former_primary,  // this and the rest are not admitted
    commits_missing,
    former_in_use,  // it is of another system, and not all members have voted for it
    voted_away,     // this node has voted for another system
    successor,      // it is of another system, and is admitted once it has a later acceptance
  };

  // The upper part of a timeline, which outranks all promotions. A node that changes to another
  // system adds one, and an operator sets it to the time.
  static constexpr std::uint64_t acceptance_of(std::uint64_t timeline) { return timeline >> 20U; }

  // Renewals are stored as commits of `renewer`, so that an idle node notices a restore too.
  History();
  explicit History(std::uint64_t renewer) : renewer_(renewer) {}

  Verdict admit(const Server& server);
  // Whether `admit` would judge it by its contents. Such a server is the last choice.
  [[nodiscard]] bool is_copy(const Server& server) const;
  // What another store of the cluster has got from `timeline`.
  void require(const Timeline& seen, std::int64_t now_ms);
  // See ServerWitness. All are of this database. `reached`: this node's own server answers.
  void set_others(std::vector<ServerMark> marks, bool reached);
  // False if the run has been replaced meanwhile; the commit must then not be reported as done.
  [[nodiscard]] bool acknowledge(std::uint64_t run, std::uint64_t writer, std::uint64_t number,
                                 std::int64_t now_ms);

  [[nodiscard]] std::uint64_t renewer() const { return renewer_; }
  std::uint64_t next_renewal();
  // The one that was admitted last, or 0.
  [[nodiscard]] std::uint64_t run() const;
  [[nodiscard]] bool is_current(std::uint64_t run) const;
  // With the commit that was last found missing, or else the last renewal. Its database is 0.
  [[nodiscard]] Timeline timeline(std::int64_t now_ms) const;
  [[nodiscard]] std::uint64_t rollbacks() const;
  // Of the server that was admitted last, with database 0.
  [[nodiscard]] ServerMark mark(bool reached) const;

 private:
  struct Acknowledged {
    std::uint64_t number = 0;
    std::uint64_t renewals = 0;  // begun by then; a server that has a later one has this commit too
    std::int64_t time_ms = 0;
    bool foreign = false;
  };

  [[nodiscard]] bool lacks(const Server& server, std::uint64_t writer,
                           const Acknowledged& last) const;
  [[nodiscard]] bool is_other_system(const Server& server) const;
  [[nodiscard]] ServerMark own_mark(bool reached) const;
  [[nodiscard]] std::vector<ServerMark> voters() const;
  bool note_missing(const Server& server);
  Verdict judge_contents(const Server& server);

  const std::uint64_t renewer_;
  std::uint64_t witness_ = renewer_;  // the writer that `timeline` names
  mutable std::mutex mutex_;
  std::map<std::uint64_t, Acknowledged> acknowledged_;  // by writer
  Server admitted_;                                     // as it was then
  std::vector<ServerMark> others_;
  bool reached_ = false;  // see `set_others`
  SwitchoverVote vote_;
  std::uint64_t run_ = 0, timeline_ = 0, required_ = 0, renewals_ = 0, rollbacks_ = 0;
};

}  // namespace shardbus::store
