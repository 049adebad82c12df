// Acquires and renews the leases of owned shards, and discards what was built on a lost one.
#pragma once

#include <mutex>
#include <vector>

#include "runtime/durable/calls.hpp"
#include "runtime/durable/store_link.hpp"
#include "runtime/entity/entity_runtime.hpp"
#include "runtime/net/links.hpp"

namespace shardbus::runtime {

class Leases {
 public:
  Leases(EntityRuntime& entities, Links& links, StoreLink& link, DurableTable& table, Calls& calls);

  void want(DurableShard& shard);
  // The lease is released by the commit that has the shard's last writes.
  void release(DurableShard& shard);
  void on_released(DurableShard& shard);
  // Refuses the output that has not been sent to the store, and discards the active entities. The
  // next lease has a higher epoch, so no open commit can land after they have recovered.
  void lose(DurableShard& shard, Errc code, const std::string& why);
  void refuse(Batch& batch, Errc code, std::string_view why);

  void step();
  [[nodiscard]] Time next_deadline() const;
  // Renews while an inline handler holds up the pass. Threads: any.
  void keep_alive(Time now);

  [[nodiscard]] std::size_t held() const { return held_; }
  // Counts the calls that were granted any.
  [[nodiscard]] std::uint64_t grants() const { return grants_; }

 private:
  void acquire();
  void on_grant(DurableShard& shard, const store::Lease& lease, Time sent);
  void on_refusal(DurableShard& shard, const store::Lease& lease);
  void report_stored_map(DurableShard& shard, const store::Partition& stored);
  [[nodiscard]] bool may_displace(const store::Owner& holder) const;
  void renew();
  void extend(DurableShard& shard, Time sent) const;
  void publish_fences();

  DataContext& context_;
  EntityRuntime& entities_;
  Links& links_;
  StoreLink& link_;
  DurableTable& table_;
  Calls& calls_;
  const bool shared_;
  const Duration interval_;
  bool acquiring_ = false;
  bool renewing_ = false;
  Time next_acquire_ = kNever;
  Time next_renewal_{};
  Time last_logged_{};
  std::size_t lost_ = 0;  // in this pass, for one line in the log
  std::string first_lost_;
  std::size_t held_ = 0;
  std::uint64_t grants_ = 0;
  std::mutex mutex_;  // guards the rest, for keep_alive
  std::vector<store::Fence> fences_;
  Time kept_alive_{};
};

}  // namespace shardbus::runtime
