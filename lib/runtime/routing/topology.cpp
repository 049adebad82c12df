#include "runtime/routing/topology.hpp"

#include <algorithm>

namespace shardbus::runtime {

void Topology::on_link_opened(NodeKey node) {
  asks_.send_early_replies(node);
  for (Type& type : shards_.types()) {
    for (std::uint32_t i = 0; i < type.slots(); ++i) {
      if (type.shards[i].route.via() == node) router_.act(type, ShardId{i}, {.release = true});
    }
  }
}

void Topology::on_link_broken(NodeKey node) {
  fail_sent(node, "the connection to the owner's node broke");
}

// What still waits for the link goes once it stands again: nothing has happened to it.
void Topology::fail_sent(NodeKey node, std::string_view why) {
  const std::vector<std::uint64_t> unsent = links_.unsent_asks(node);
  asks_.aim(unsent, kNoNode);
  asks_.fail_target(node, Errc::unknown_outcome, why);
  asks_.aim(unsent, node);
}

void Topology::on_way_lost(NodeKey node, const std::vector<std::string>& unsent) {
  sessions_.on_table();  // clients must not wait for a node that is no longer linked
  held_.put_back(unsent);
  asks_.fail_target(node, Errc::unknown_outcome, "the link to the owner's node was given up");
  for (Type& type : shards_.types()) {
    for (std::uint32_t i = 0; i < type.slots(); ++i) {
      router_.act(type, ShardId{i}, type.shards[i].route.on_way_lost(node));
    }
  }
}

void Topology::on_peer_session_replaced(NodeKey node) {
  fail_sent(node, "the owner's node greeted anew");
}

void Topology::resend_streams(NodeKey node) {
  regions_.on_link_reset(node);
  core::Region::Outputs outputs;
  for (Type& type : shards_.types()) {
    for (std::uint32_t i = 0; i < type.slots(); ++i) {
      type.shards[i].region.on_link_reset(node, outputs);
      if (!outputs.empty()) regions_.carry_out(type, ShardId{i}, outputs);
      outputs.clear();
    }
  }
}

void Topology::on_link_ready(NodeKey node) {
  for (Type& type : shards_.types()) {
    for (std::uint32_t i = 0; i < type.slots(); ++i) {
      router_.act(type, ShardId{i}, type.shards[i].route.on_link_reset(node));
    }
  }
}

bool Topology::bypass(NodeKey node) {
  go_past(node);
  const auto waits = [node](const Asks::Ask& ask) { return ask.target == node; };
  if (asks_.slots().any(waits)) return false;
  for (const Type& type : shards_.types()) {
    for (const Shard& shard : type.shards) {
      // Without an owner no fence will be sent: what went that way goes before the goodbye.
      const bool fences = shard.route.used() && shard.route.owner() != kNoNode;
      if (shard.route.via() == node && fences) return false;
      if (shard.region.fences_through(node)) return false;
      // Others may not have heard that the shard left us, and may send through here.
      if (shard.region.passes_to(node) && shard.route.owner() != kNoNode) return false;
      if (shard.region.other() == node && shard.region.state() == RegionState::sending) {
        return false;
      }
    }
  }
  return true;
}

// What still comes here for a shard that we gave to the leaver goes past it from now on.
void Topology::go_past(NodeKey leaver) {
  core::Region::Outputs outputs;
  for (Type& type : shards_.types()) {
    for (std::uint32_t i = 0; i < type.slots(); ++i) {
      Shard& shard = type.shards[i];
      const TableEntry owner{shard.route.owner(), shard.route.generation()};
      if (shard.region.other() != leaver || !links_.takes(owner.owner)) continue;
      shard.region.go_past(leaver, owner, outputs);
      if (!outputs.empty()) regions_.carry_out(type, ShardId{i}, outputs);
      outputs.clear();
    }
  }
}

void Topology::on_gone(NodeKey node, std::string_view why) {
  links_.gone().add(node);
  gone_(node);
  held_.put_back(links_.close(node));
  // After a complete close, an ask names that node only because two MOVED arrived out of order.
  if (!links_.closed().contains(node)) asks_.fail_target(node, Errc::unknown_outcome, why);
  core::Region::Outputs outputs;
  for (Type& type : shards_.types()) {
    for (std::uint32_t i = 0; i < type.slots(); ++i) {
      Shard& shard = type.shards[i];
      shard.region.on_dead(node, outputs);
      if (!outputs.empty()) regions_.carry_out(type, ShardId{i}, outputs);
      outputs.clear();
      router_.act(type, ShardId{i}, shard.route.on_dead(node));
    }
  }
  sessions_.on_table();  // clients are told which nodes there are with it
}

// A forwarder does not remember whose fences it passed to the dead node, so it tells every peer.
void Topology::on_death(NodeKey node) {
  on_gone(node, "the owner's node died");
  if (links_.closed().contains(node)) return;
  router_.on_death(node);
  if (shards_.types().empty()) return;
  wire::FenceOk notice{{shards_.types().front().name, ShardId{0}}, 0, 0, {}, context_.self(), true};
  for (const NodeInfo& peer : links_.nodes()) {
    notice.sender = peer.key.value;
    if (links_.takes(peer.key)) (void)links_.send(peer.key, notice);
  }
}

void Topology::on_table(const AllocationTable& table) {
  core::Region::Outputs outputs;
  shards_.set_table(table);  // first: what is decided below goes by it
  for (const TypeTable& rows : shards_.table().types) {
    Type* known = router_.add_type(rows.name, rows.shard_count);
    if (known != nullptr && known->shard_count != rows.shard_count) {
      take_count(*known, rows.shard_count);
    }
    if (known == nullptr || known->shard_count != rows.shard_count) {
      context_.listener->log(LogLevel::error, "allocation.config_mismatch",
                             "type=" + rows.name + " shard_count_here=" +
                                 std::to_string(known == nullptr ? 0 : known->shard_count) +
                                 " shard_count_of_cluster=" + std::to_string(rows.shard_count));
      continue;
    }
    Type& type = *known;
    type.info->owned_elsewhere = std::ranges::any_of(rows.entries, [this](const TableEntry& entry) {
      return entry.owner != kNoNode && entry.owner != context_.self();
    });
    shards_.grow(type, ShardId{static_cast<std::uint32_t>(rows.entries.size() - 1)});
    partitions_.adopt(type, rows.map);  // first: no message may use a newer entry with an older map
    for (std::uint32_t i = 0; i < rows.entries.size(); ++i) {
      Shard& shard = type.shards[i];
      shard.region.on_table(rows.entries[i], outputs);
      if (!outputs.empty()) regions_.carry_out(type, ShardId{i}, outputs);
      outputs.clear();
      if (links_.gone().contains(rows.entries[i].owner)) continue;
      router_.act(type, ShardId{i}, shard.route.on_entry(rows.entries[i], table.version.term));
    }
  }
  sessions_.on_table();
}

// The cluster's count wins over that of workers which attached before it was known here.
void Topology::take_count(Type& type, std::uint32_t shard_count) {
  const bool owned = std::any_of(type.shards.begin(), type.shards.end(), [](const Shard& shard) {
    return shard.region.state() != RegionState::none || shard.region.parked() > 0;
  });
  if (!owned && !type.info->hosted() && catalog_.resize(*type.info, shard_count))
    held_.reshard(type);
}

}  // namespace shardbus::runtime
