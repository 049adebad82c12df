#include "runtime/driver/driver.hpp"

#include <algorithm>
#include <utility>

#include "base/hash.hpp"
#include "base/overloaded.hpp"
#include "runtime/data/data_plane.hpp"
#include "wire/codec.hpp"
#include "wire/limits.hpp"

namespace shardbus::runtime {

Driver::Driver(control::ControlConfig config, DriverPort& port, std::shared_ptr<Store> store)
    : config_(std::move(config)), port_(port), store_(std::move(store)) {
  if (store_ != nullptr && config_.downing.policy == DowningPolicy::lease_majority) {
    config_.downing_store = store_->describe().identity;
  }
}

void Driver::start(Time now, bool bootstrap) {
  config_.bootstrap = bootstrap;
  downing_lease_.reset();
  control_ = std::make_unique<control::ControlPlane>(now, config_);
  table_ = std::make_shared<AllocationTable>();
}

// --- inputs ---

Driver::Gossip Driver::on_gossip(Time now, std::string_view frame) {
  wire::Envelope envelope;
  ControlMessage message;
  if (wire::next_envelope(frame, envelope) != Errc::ok) return {};
  if (wire::decode(envelope, message) != Errc::ok) return {};
  if (const auto* digest = std::get_if<Digest>(&message)) {
    if (started()) control_->on_digest(now, *digest);
    return {true, digest->from.key};
  }
  const auto* delta = std::get_if<TableDelta>(&message);
  if (delta != nullptr && started()) control_->on_delta(now, delta->to.claimant, *delta);
  return {delta != nullptr, kNoNode};
}

void Driver::on_link_lost(Time now, NodeKey node) {
  if (!started()) return;
  control_->on_link_lost(now, node);
  const auto found = connected_.find(node);
  if (found != connected_.end()) port_.probe(found->second);
}

void Driver::on_hosted_types(Time now, std::vector<HostedType> types) {
  config_.hosts = std::move(types);
  if (started()) control_->on_hosted_types(now, config_.hosts);
}

void Driver::leave(Time now) {
  leaving_ = true;
  port_.run([](DataPlane& plane) { plane.begin_leave(); });
  if (!started()) return port_.on_left();
  control_->leave(now);
}

// --- outputs ---

void Driver::step(Time now) {
  if (!started()) return;
  control_->on_tick(now);
  apply_outputs();
  if (config_.downing.policy == DowningPolicy::lease_majority) arbitrate(now);
  sync_cluster();
  sync_members();
  sync_lease();
  send_workers_away();
}

Time Driver::next_deadline() const {
  if (!started()) return kNever;
  const Time next = control_->next_deadline();
  return downing_lease_ == nullptr ? next : std::min(next, downing_lease_->next_deadline());
}

void Driver::apply_outputs() {
  for (control::ControlOutput& output : control_->take_outputs()) {
    port_.observe(output);
    apply(output);
  }
}

void Driver::arbitrate(Time now) {
  if (store_ == nullptr || removed_ || !in_cluster()) return downing_lease_.reset();
  if (downing_lease_ == nullptr) {
    downing_lease_ = std::make_unique<DowningLease>(*store_, config_.self, control_->cluster_id());
  }
  const auto outcome = downing_lease_->step(now, control_->members(), control_->side());
  if (!outcome.failure.ok()) {
    port_.observe(control::Event{control::Severity::warn, "downing.store_failed",
                                 "this node cannot win a split now: " + outcome.failure.message()});
  }
  for (const auto& exclusion : outcome.exclusions) control_->on_exclusion(now, exclusion);
  if (!outcome.exclusions.empty()) apply_outputs();
}

void Driver::apply(control::ControlOutput& output) {
  const Overloaded cases{
      [this](control::PublishDigest& o) { publish(std::move(o.digest)); },
      [this](control::PublishDelta& o) { publish(std::move(o.delta)); },
      [this](control::ConnectNode& o) { connect(o.node); },
      [this](control::DisconnectNode& o) { disconnect(o); },
      [this](control::SendControl& o) {
        port_.run([send = std::move(o)](DataPlane& plane) {
          plane.reach(send.node);
          (void)plane.links().send_control(send.to, send.message);
        });
      },
      [this](control::TellRegion& o) {
        port_.run([self = config_.self.key, command = std::move(o.message)](DataPlane& plane) {
          plane.on_region_command(self, command);
        });
      },
      [this](control::TableChanged& o) {
        table_ = std::make_shared<AllocationTable>(std::move(o.table));
        port_.run([table = table_](DataPlane& plane) { plane.on_table(*table); });
      },
      [](control::Event&) {},  // only observed
      [this](control::LeaveDone&) { port_.on_left(); },
      [this](control::DownSelf& o) {
        removed_ = true;
        removal_reason_ = std::move(o.reason);
      }};
  std::visit(cases, output);
}

void Driver::publish(const ControlMessage& message) {
  std::string frame;
  wire::encode(frame, message);
  // Members pull the table over their links instead, as if the delta had been lost.
  if (std::holds_alternative<TableDelta>(message) && frame.size() > wire::kFrameBytesMax) return;
  port_.publish(frame);
}

void Driver::connect(const NodeInfo& node) {
  connected_[node.key] = node;
  port_.subscribe(node);
  port_.run([node](DataPlane& plane) { plane.connect(node); });
}

void Driver::disconnect(const control::DisconnectNode& output) {
  connected_.erase(output.node);
  port_.unsubscribe(output.node);
  port_.run([output](DataPlane& plane) {
    switch (output.how) {
      case control::Parting::stranger:
        return plane.let_go(output.node);
      case control::Parting::left:
        return plane.part_from(output.node);
      case control::Parting::dead:
        return plane.bury(output.node);
    }
  });
}

void Driver::sync_cluster() {
  if (control_->cluster_id() != synced_.cluster_id) {
    synced_.cluster_id = control_->cluster_id();
    port_.run([id = synced_.cluster_id](DataPlane& plane) { plane.set_cluster_id(id); });
  }
  if (control_->known_types() != synced_.known_types) {
    synced_.known_types = control_->known_types();
    port_.run([types = synced_.known_types](DataPlane& plane) { plane.set_known_types(types); });
  }
}

// Only durable types need them, to take over the shard leases of a removed node.
void Driver::sync_members() {
  const MemberSet& set = control_->members();
  if (!set.counted || set.evidence || set.stamp == synced_.agreed) return;
  const auto durable = [](const HostedType& type) { return !type.placement.store.empty(); };
  if (std::ranges::none_of(config_.hosts, durable)) return;
  synced_.agreed = set.stamp;
  std::vector<NodeKey> keys;
  for (const Member& member : set.members) {
    if (member.state < MemberState::down) keys.push_back(member.node.key);
  }
  port_.run([keys = std::move(keys)](DataPlane& plane) { plane.set_agreed_members(keys); });
}

// The lease changes with almost every digest, so nodes without strict types skip it.
void Driver::sync_lease() {
  const bool strict = std::any_of(config_.hosts.begin(), config_.hosts.end(),
                                  [](const HostedType& type) { return type.placement.strict; });
  const Time until = control_->strict_until();
  const bool granted = synced_.strict_until != Time{};  // must stay revocable
  if (!(strict || granted) || until == synced_.strict_until) return;
  synced_.strict_until = until;
  port_.run([until](DataPlane& plane) { plane.set_strict_until(until); });
}

// The list can grow during a leave: another host may fail, or a worker may have just connected.
void Driver::send_workers_away() {
  std::vector<std::string> types = control_->only_here();
  if (types == synced_.only_here) return;
  synced_.only_here = types;
  if (types.empty()) return;
  port_.run([types = std::move(types)](DataPlane& plane) { plane.send_workers_away(types); });
}

void Driver::rejoin(Time now, std::uint64_t seed) {
  for (const auto& [key, node] : connected_) port_.unsubscribe(key);
  connected_.clear();
  NodeInfo& self = config_.self;
  self.incarnation = incarnations_.after(self.incarnation, in_cluster());
  self.key = node_key(self.name, self.incarnation);
  config_.seed = seed;
  port_.renew(self);
  synced_ = {};
  removed_ = false;
  start(now, false);
  if (leaving_) leave(now);
}

}  // namespace shardbus::runtime
