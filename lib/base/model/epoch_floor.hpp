// Lets the epoch of an entity's last write tell whether that came after a certain moment.
#pragma once

#include <map>

#include "base/hash.hpp"
#include "shardbus/store.hpp"

namespace shardbus {

// A type's lapse is an epoch. If a raise of the type's floor gave a lower one, a tool before 0.4.0
// may have moved the rows since, and lost that floor. It is 0 if there is no sign of such a move.
// This value stands for a move that has not been dated, which may have followed any raise.
inline constexpr std::uint64_t kUndatedLapse = UINT64_MAX;

// By the hash of the type's name. Those that are 0 are left out.
struct Lapses {
  [[nodiscard]] std::uint64_t of(std::string_view type) const {
    const auto found = by_hash.find(fnv1a64(type));
    return found == by_hash.end() ? 0 : found->second;
  }
  void raise(std::string_view type, std::uint64_t lapse) {
    if (lapse > of(type)) by_hash[fnv1a64(type)] = lapse;
  }

  std::map<std::uint64_t, std::uint64_t> by_hash{};
};

struct Custody {
  // It changes whenever a tool before 0.4.0 may have lost the floor. A failover can put it back, so
  // the lapses must be checked too.
  std::uint64_t number = 0;
  Lapses lapses{};  // of the archives from which the cluster was restored; all are dated
};

// A second base of the built-in stores. Threads and callbacks are as for the Store.
class EpochFloor {
 public:
  virtual ~EpochFloor() = default;
  // Gives the highest of `at_least`, the epochs that any shard of the type has had, and its lapses
  // in its databases, which it dates first. Each later grant exceeds that, also for a new shard,
  // and to an older release. Leases that are held stay valid. The epochs of other types may jump
  // too. It may be repeated after any error.
  virtual void raise_epoch_floor(std::string type, std::uint64_t at_least,
                                 Store::Done<std::uint64_t> done) = 0;
  // A later raise holds for as long as the number stays the same, and no lapse exceeds its result.
  virtual void read_custody(Store::Done<Custody> done) = 0;
  // For one database of a DatabaseSet. It covers the rows that are there, and those that have left
  // under a lease that may still run.
  virtual void read_lapse(std::string type, Store::Done<std::uint64_t> done) = 0;
};

}  // namespace shardbus
