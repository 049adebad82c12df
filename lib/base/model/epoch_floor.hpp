// Lets the epoch of an entity's last write tell whether that came after a certain moment.
#pragma once

#include "shardbus/store.hpp"

namespace shardbus {

struct RaisedFloor {
  std::uint64_t epoch = 0;
  // Otherwise a database that does not have the type has missed it.
  bool is_everywhere = true;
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
  // holds for as long as the number stays the same. One that is not everywhere holds only while the
  // first database stays on its server, because a failover can put the number back.
  virtual void read_custody(Store::Done<std::uint64_t> done) = 0;
};

}  // namespace shardbus
