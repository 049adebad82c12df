// Applies changes of the cluster to all routes and regions: tables, links, departures and deaths.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "runtime/routing/partition_owner.hpp"

namespace shardbus::runtime {

class Topology final : public LinkEvents {
 public:
  // `gone`: called first for a node that is gone, so that nothing more is read from it.
  Topology(DataContext& context, Catalog& catalog, const RoutingParts& parts, Router& router,
           PartitionOwner& partitions, std::function<void(NodeKey)> gone)
      : context_(context),
        catalog_(catalog),
        links_(parts.links),
        sessions_(parts.sessions),
        asks_(parts.asks),
        shards_(parts.shards),
        held_(parts.held),
        regions_(parts.regions),
        router_(router),
        partitions_(partitions),
        gone_(std::move(gone)) {}

  void on_table(const AllocationTable& table);
  // An incarnation is gone for good: proven dead, removed, or left.
  void on_gone(NodeKey node, std::string_view why);
  // As on_gone, for a node that did not leave gracefully: what it was forwarding is lost.
  void on_death(NodeKey node);
  // Leads forwarded shards past a leaving node. True: nothing of ours passes through it any more.
  [[nodiscard]] bool bypass(NodeKey node);
  void on_peer_session_replaced(NodeKey node);

  void on_link_opened(NodeKey node) override;
  void on_link_broken(NodeKey node) override;
  void on_way_lost(NodeKey node, const std::vector<std::string>& unsent) override;
  void resend_streams(NodeKey node) override;
  void on_link_ready(NodeKey node) override;

 private:
  void take_count(Type& type, std::uint32_t shard_count);
  void fail_sent(NodeKey node, std::string_view why);
  void go_past(NodeKey leaver);

  DataContext& context_;
  Catalog& catalog_;
  Links& links_;
  Sessions& sessions_;
  AskTable& asks_;
  ShardTable& shards_;
  HeldQueues& held_;
  Regions& regions_;
  Router& router_;
  PartitionOwner& partitions_;
  std::function<void(NodeKey)> gone_;
};

}  // namespace shardbus::runtime
