// Lets the epoch of an entity's last write tell whether that came after a certain moment.
#pragma once

#include <map>

#include "shardbus/store.hpp"

namespace shardbus {

// Results of `digest_older_moves`, by the number of the database. Those that are 0 are left out.
using OlderMoves = std::map<std::uint64_t, std::uint64_t>;

struct RaisedFloor {
  std::uint64_t epoch = 0;
  OlderMoves older_moves{};  // of the databases that have the type, or are getting it
};

// A second base of the built-in stores. Threads and callbacks are as for the Store.
class EpochFloor {
 public:
  virtual ~EpochFloor() = default;
  // Gives the highest epoch that any shard of the type has had, or `at_least` if that is higher.
  // Each later grant exceeds it, also for a new shard, and to an older release. Leases that are
  // held stay valid. The epochs of other types may jump too. It may be repeated after any error.
  virtual void raise_epoch_floor(std::string type, std::uint64_t at_least,
                                 Store::Done<RaisedFloor> done) = 0;
  // Gives a number that changes whenever a tool before 0.4.0 may have lost the floor. A later raise
  // holds for as long as the number stays the same. A failover can put it back, so
  // `digest_older_moves` must agree too.
  virtual void read_custody(Store::Done<std::uint64_t> done) = 0;
  // For one database of a DatabaseSet. Gives a number that changes whenever that database gets or
  // gives away rows of the type that such a tool has moved.
  virtual void digest_older_moves(std::string type, Store::Done<std::uint64_t> done) = 0;
};

}  // namespace shardbus
