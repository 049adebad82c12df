// Exchanges with the other members what each knows about the databases.
#pragma once

#include <set>

#include "runtime/catalog/catalog.hpp"
#include "runtime/durable/leases.hpp"

namespace shardbus::runtime {

// Keeps the StoreContact of each hosted type current, and passes on the timelines that others have
// seen before this node takes a lease. Renewals are the evidence, so a node without leases sends
// empty ones.
class StoreWatch {
 public:
  StoreWatch(DataContext& context, Catalog& catalog, StoreLink& link, const Leases& leases)
      : context_(context),
        catalog_(catalog),
        link_(link),
        leases_(leases),
        next_look_(link.store().describe().shared ? Time{} : kNever) {}

  void step() {
    if (next_look_ <= context_.now || (next_look_ != kNever && news_ != catalog_.news())) look();
  }
  [[nodiscard]] Time next_deadline() const { return next_look_; }

 private:
  using Databases = std::set<std::uint32_t>;

  void look();
  const Databases& databases_of(const TypeInfo& type);
  StoreContact contact_of(const TypeInfo& type, const HostedType& others);
  void probe(std::uint32_t database);

  DataContext& context_;
  Catalog& catalog_;
  StoreLink& link_;
  const Leases& leases_;
  Time next_look_;
  Time next_survey_{};
  std::uint64_t news_ = 0;
  std::map<std::uint32_t, Databases> databases_;  // by type, until the next survey
  std::map<std::uint32_t, Time> next_probe_;      // by database; kNever while one is open
};

}  // namespace shardbus::runtime
