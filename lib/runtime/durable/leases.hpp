// Acquires and renews the leases of owned shards, and discards what was built on a lost one.
#pragma once

#include <mutex>
#include <vector>

#include "runtime/durable/durable_table.hpp"
#include "runtime/durable/lease_maps.hpp"
#include "runtime/durable/store_link.hpp"
#include "runtime/entity/entity_runtime.hpp"
#include "runtime/net/links.hpp"

namespace shardbus::runtime {

class Leases {
 public:
  static constexpr const char* kEnded = "the lease expired or was taken over";

  Leases(EntityRuntime& entities, Links& links, StoreLink& link, DurableTable& table);

  void want(DurableShard& shard);
  // The lease is released by the commit that has the shard's last writes.
  void release(DurableShard& shard);
  void on_released(DurableShard& shard);
  // Refuses the output that has not been sent to the store, and discards the active entities. The
  // next lease has a higher epoch, so no open commit can land after they have recovered.
  void lose(DurableShard& shard, Errc code, std::string why);
  // Loses them all on purpose, so without a warning.
  void drop_all(std::string_view why);
  // The shard's database refused its lease. It is lost unless it has moved to another.
  void on_stale(DurableShard& shard);

  void step();
  [[nodiscard]] Time next_deadline() const;
  // Renews while an inline handler holds up the pass. Threads: any.
  void keep_alive(Time now);

  [[nodiscard]] std::size_t held() const { return held_; }
  [[nodiscard]] bool holds_any(std::uint32_t database) const {
    return database < calling_.size() && calling_[database].held > 0;
  }
  // Counts the calls that were granted any.
  [[nodiscard]] std::uint64_t grants() const { return grants_; }

 private:
  // Each database has its own calls, so that one that hangs delays no other.
  struct Calling {
    [[nodiscard]] Time renewal() const { return renewing || held == 0 ? kNever : next_renewal; }

    std::size_t held = 0;
    bool acquiring = false;
    bool more_wanted = false;  // than it is acquiring
    bool renewing = false;
    Time next_renewal{};
    Time next_lapse{};  // no lease's confirmation ends before this
  };
  using Shards = std::vector<DurableShard*>;

  void assign(DurableShard& shard, std::uint32_t database);
  void acquire();
  void acquire_from(std::uint32_t database, const Shards& asked);
  void store_map(DurableShard& shard);
  void end_call(std::uint32_t database, const Shards& asked);
  void on_acquired(const Shards& asked, const std::vector<store::Lease>& leases,
                   const Shards& unusable, Time sent);
  void give_back(DurableShard& shard);
  void follow(std::uint32_t database, const Shards& shards);
  void on_followed(DurableShard& shard, store::Relocation to);
  void on_grant(DurableShard& shard, const store::Lease& lease, Time sent);
  void on_refusal(DurableShard& shard, const store::Lease& lease);
  [[nodiscard]] bool may_displace(const store::Owner& holder) const;
  void renew(std::uint32_t database);
  void extend(DurableShard& shard, Time sent);
  [[nodiscard]] Time next_lapse(std::uint32_t database) const;
  void lose_unconfirmed(std::uint32_t database);
  [[nodiscard]] bool has_failed_over(const DurableShard& shard) const;
  void publish_fences();

  DataContext& context_;
  EntityRuntime& entities_;
  Links& links_;
  StoreLink& link_;
  DurableTable& table_;
  LeaseMaps maps_;
  const bool shared_;
  const Duration interval_;
  std::deque<Calling> calling_{1};             // by database
  std::map<std::uint32_t, Shards> to_follow_;  // likewise
  Time next_acquire_ = kNever;
  Time last_logged_{};
  std::size_t lost_ = 0;  // in this pass, for one line in the log
  std::string first_lost_;
  std::size_t held_ = 0;
  std::uint64_t grants_ = 0;
  std::mutex mutex_;                                           // guards the rest, for keep_alive
  std::map<std::uint32_t, std::vector<store::Fence>> fences_;  // by database
  Time kept_alive_{};
};

}  // namespace shardbus::runtime
