#include "runtime/driver/driver.hpp"

#include <algorithm>
#include <mutex>
#include <utility>

#include "base/hash.hpp"
#include "base/model/features.hpp"
#include "base/model/text.hpp"
#include "base/overloaded.hpp"
#include "runtime/data/data_plane.hpp"
#include "runtime/driver/stored_maps.hpp"
#include "wire/codec.hpp"
#include "wire/heartbeat_codec.hpp"
#include "wire/limits.hpp"

namespace shardbus::runtime {
namespace {

constexpr Duration kSideInterval = std::chrono::milliseconds(100);
constexpr Duration kBusyInterval = std::chrono::seconds(1);
// By then the other members of a side that lost have found the winner too.
constexpr Duration kLostSideShunned = std::chrono::seconds(3);

std::string side_text(const ClusterSide& side) {
  return std::to_string(side.members.size()) + (side.members.size() == 1 ? " member" : " members") +
         (side.quorum ? " and a quorum" : "");
}

}  // namespace

Driver::Driver(control::ControlConfig config, DriverPort& port, std::shared_ptr<Store> store)
    : config_(std::move(config)), port_(port), store_(std::move(store)) {
  if (store_ != nullptr) config_.stored_maps = decode_stored_maps(store_->describe().partitions);
  if (store_ != nullptr && config_.downing.policy == DowningPolicy::lease_majority) {
    config_.downing_store = store_->describe().identity;
  }
}

void Driver::start(Time now, bool bootstrap) {
  config_.bootstrap = bootstrap;
  if (bootstrap) config_.probation = {};
  downing_lease_.reset();
  if (table_ != nullptr) keep_maps_of(*table_, config_.stored_maps);
  control_ = std::make_unique<control::ControlPlane>(now, config_);
  sync_servers(now);
  table_ = std::make_shared<AllocationTable>();
}

// --- inputs ---

Driver::Gossip Driver::on_gossip(Time now, std::string_view frame) {
  wire::Envelope envelope;
  ControlMessage message;
  if (frame.starts_with(wire::kAnswerTopic)) frame.remove_prefix(1);
  if (wire::next_envelope(frame, envelope) != Errc::ok) return {};
  if (envelope.kind == wire::Kind::heartbeat) {
    Heartbeat heartbeat;
    if (wire::decode(envelope, heartbeat) != Errc::ok) return {};
    if (started()) control_->on_heartbeat(now, heartbeat);
    return {true, heartbeat.from};
  }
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

void Driver::on_seed(Time now, const wire::Here& here) {
  if (now < lost_side_until_ && contains(lost_side_, here.node.key)) return;
  control_->on_seed(now, here.node, here.cluster, here.cluster_id);
  on_former_member(now, here);
}

void Driver::on_former_member(Time now, const wire::Here& here) {
  if (!in_cluster() || here.cluster != config_.cluster) return;
  if (here.cluster_id != control_->cluster_id()) return;
  // Members that are only unreachable get `stable_after` to recover, and their gossip decides.
  const auto is_member = [this](NodeKey key) { return connected_.contains(key); };
  if (std::ranges::any_of(here.side.members, is_member)) return;
  control_->on_tick(now);
  const ClusterSide ours = control_->possible_side();
  if (config_.downing.policy == DowningPolicy::lease_majority) {
    // Only the store decides, because a second judge could down the other side too.
    if (downing_lease_ != nullptr) downing_lease_->on_meeting(ours, here.side);
    return;
  }
  const auto verdict = healer_.on_answer(now, ours, here.side);
  if (verdict == downing::SplitHealer::Verdict::undecided) return;
  const std::string sides = "the side of '" + here.node.name + "' has " + side_text(here.side) +
                            ", this side " + side_text(ours);
  if (verdict == downing::SplitHealer::Verdict::wins) {
    return port_.observe(control::Event{control::Severity::warn, "downing.split_brain",
                                        sides + "; this side goes on"});
  }
  lost_side_ = ours.members;
  lost_side_until_ = now + kLostSideShunned;
  control_->on_outranked(now, healer_.split_since(here.node.front), "split brain: " + sides);
}

void Driver::on_hosted_types(Time now, std::vector<HostedType> types) {
  config_.hosts = std::move(types);
  if (started()) control_->on_hosted_types(now, config_.hosts);
}

void Driver::leave(Time now, const StopNeeds& needs) {
  stop_ = needs;
  if (!std::exchange(synced_.leave_begun, true))
    port_.run([](DataPlane& plane) { plane.cluster().begin_leave(); });
  if (started()) return control_->leave(now, needs);
  sync_standing(true);
}

// --- outputs ---

void Driver::step(Time now) {
  if (!started()) return sync_joining();
  control_->on_tick(now);
  if (now >= servers_due_) sync_servers(now);
  apply_outputs();
  if (config_.downing.policy == DowningPolicy::lease_majority) arbitrate(now);
  sync_cluster();
  sync_joining();
  sync_members();
  sync_leavers();
  sync_fingerprints();
  sync_older_readers();
  sync_queue_support();
  sync_side(now);
  sync_lease();
  measure(now);
  send_workers_away();
  if (leaving()) sync_standing(false);
}

Time Driver::next_deadline() const {
  if (!started()) return kNever;
  const Time next = control_->next_deadline();
  return downing_lease_ == nullptr ? next : std::min(next, downing_lease_->next_deadline());
}

void Driver::apply_outputs() {
  std::vector<control::ControlOutput> outputs = control_->take_outputs();
  // Before any new connection, because an older node cuts a subscriber that names a topic.
  const bool skips = control_->skips_answers();
  if (std::exchange(skips_answers_, skips) != skips) port_.skip_answers(skips);
  for (control::ControlOutput& output : outputs) {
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
      [this](control::PublishHeartbeat& o) {
        std::string frame(o.is_answer ? 1 : 0, wire::kAnswerTopic);
        wire::encode(frame, o.heartbeat);
        port_.publish(frame);
      },
      [this](control::PublishDelta& o) { publish(std::move(o.delta)); },
      [this](control::ConnectNode& o) { connect(o.node); },
      [this](control::DisconnectNode& o) { disconnect(o); },
      [this](control::SendControl& o) {
        port_.run([send = std::move(o)](DataPlane& plane) {
          plane.cluster().reach(send.node);
          (void)plane.links().send_control(send.to, send.message);
        });
      },
      [this](control::TellRegion& o) {
        port_.run([self = config_.self.key, command = std::move(o.message)](DataPlane& plane) {
          plane.cluster().on_region_command(self, command);
        });
      },
      [this](control::TableChanged& o) { pass_on(std::move(o.table)); },
      [](control::Event&) {},  // only observed
      [this](control::LeaveDone&) {
        synced_.side_due = {};  // no later step would withdraw it
        sync_standing(true);
      },
      [this](control::DownSelf& o) {
        removed_ = true;
        removal_reason_ = std::move(o.reason);
      }};
  std::visit(cases, output);
}

struct Driver::QueuedTable {
  std::mutex mutex;
  std::shared_ptr<const AllocationTable> table;  // null once the data plane has taken it
};

// A table may have megabytes, so a newer one takes the place of one that still waits.
void Driver::pass_on(AllocationTable table) {
  table_ = std::make_shared<AllocationTable>(std::move(table));
  if (queued_table_ == nullptr) queued_table_ = std::make_shared<QueuedTable>();
  {
    const std::lock_guard lock(queued_table_->mutex);
    if (std::exchange(queued_table_->table, table_) != nullptr) return;
  }
  port_.run([queued = queued_table_](DataPlane& plane) {
    std::unique_lock lock(queued->mutex);
    const auto latest = std::exchange(queued->table, nullptr);
    lock.unlock();
    plane.cluster().on_table(*latest);
  });
}

void Driver::publish(const ControlMessage& message) {
  std::string frame;
  wire::encode(frame, message);
  // Members pull the table over their links instead, as if the delta had been lost.
  if (std::holds_alternative<TableDelta>(message) && frame.size() > wire::kFrameBytesMax) return;
  port_.publish(frame);
}

void Driver::connect(const NodeInfo& node) {
  queued_table_.reset();
  connected_[node.key] = node;
  port_.subscribe(node);
  port_.run([node](DataPlane& plane) { plane.cluster().connect(node); });
}

void Driver::disconnect(const control::DisconnectNode& output) {
  queued_table_.reset();
  const auto known = connected_.find(output.node);
  if (output.how == control::Parting::dead && known != connected_.end()) {
    departed_.push_back(known->second);
  }
  connected_.erase(output.node);
  port_.unsubscribe(output.node);
  port_.run([output](DataPlane& plane) {
    switch (output.how) {
      case control::Parting::stranger:
        return plane.cluster().let_go(output.node);
      case control::Parting::left:
        return plane.cluster().part_from(output.node);
      case control::Parting::dead:
        return plane.cluster().bury(output.node);
    }
  });
}

void Driver::sync_servers(Time now) {
  servers_due_ = now + config_.digest_interval / 4;
  if (auto* const witness = dynamic_cast<ServerWitness*>(store_.get()))
    witness->set_other_servers(control_->exchange_servers(witness->own_servers()));
}

void Driver::sync_joining() {
  const bool joining = !leaving() && !(started() && control_->knows_cluster());
  if (std::exchange(synced_.joining, joining) == joining) return;
  port_.run([joining](DataPlane& plane) { plane.cluster().set_joining(joining); });
}

void Driver::sync_cluster() {
  if (control_->cluster_id() != synced_.cluster_id) {
    synced_.cluster_id = control_->cluster_id();
    port_.run([id = synced_.cluster_id](DataPlane& plane) { plane.cluster().set_cluster_id(id); });
  }
  if (control_->known_types() != synced_.known_types) {
    synced_.known_types = control_->known_types();
    port_.run([types = synced_.known_types](DataPlane& plane) {
      plane.cluster().set_known_types(types);
    });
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
  port_.run(
      [keys = std::move(keys)](DataPlane& plane) { plane.cluster().set_agreed_members(keys); });
}

// An older member may get the shard, and must then recognise the repeats of what ran here.
void Driver::sync_fingerprints() {
  if (std::ranges::count(config_.traits.features, kValuesFeature) == 0) return;
  const bool by_bytes = control_->member_lacks(kValuesFeature);
  if (std::exchange(synced_.by_bytes, by_bytes) == by_bytes) return;
  port_.run([by_bytes](DataPlane& plane) {
    plane.cluster().set_fingerprints(by_bytes ? FingerprintBy::bytes : FingerprintBy::value);
  });
}

void Driver::sync_older_readers() {
  if (std::ranges::count(config_.traits.features, kServersFeature) == 0) return;
  const bool any = control_->member_lacks(kServersFeature);
  if (std::exchange(synced_.older_readers, any) == any) return;
  port_.run([any](DataPlane& plane) { plane.cluster().set_older_readers(any); });
}

void Driver::sync_queue_support() {
  const QueueSupport support = control_->queue_support();
  if (support == QueueSupport::unknown || std::exchange(synced_.queues, support) == support) return;
  port_.run([support](DataPlane& plane) { plane.cluster().set_queue_support(support); });
}

void Driver::sync_side(Time now) {
  if (now < synced_.side_due || !in_cluster()) return;
  synced_.side_due = now + kSideInterval;
  // Dead members stay in the set until a quorum removes them, and are probed meanwhile too.
  for (const NodeInfo& node : std::exchange(departed_, {})) healer_.on_removed(now, node);
  if (!healer_.addresses().empty()) {
    MemberSet living = control_->members();
    std::erase_if(living.members, [this](const Member& member) {
      return member.node.key != config_.self.key && !connected_.contains(member.node.key);
    });
    healer_.prune(now, living);
  }
  ClusterSide side = control_->heard_side();
  if (side == synced_.side) return;
  synced_.side = side;
  port_.run([side = std::move(side)](DataPlane& plane) { plane.cluster().set_side(side); });
}

// The lease changes with almost every digest, so nodes without strict types skip it.
void Driver::sync_lease() {
  const bool strict = std::any_of(config_.hosts.begin(), config_.hosts.end(),
                                  [](const HostedType& type) { return type.placement.strict; });
  const Time until = control_->strict_until();
  const bool granted = synced_.strict_until != Time{};  // must stay revocable
  if (!(strict || granted) || until == synced_.strict_until) return;
  synced_.strict_until = until;
  port_.run([until](DataPlane& plane) { plane.cluster().set_strict_until(until); });
}

void Driver::sync_leavers() {
  const bool leaves = std::ranges::any_of(control_->members().members, [this](const Member& one) {
    return (one.state == MemberState::leaving || one.state == MemberState::exiting) &&
           one.node.key != config_.self.key;
  });
  if (std::exchange(synced_.peer_leaves, leaves) == leaves) return;
  port_.run([leaves](DataPlane& plane) { plane.cluster().set_peer_leaves(leaves); });
}

// A node is not in the set that proposes its removal, but it has handed over by then.
void Driver::sync_standing(bool left) {
  Standing standing = started() ? control_->standing() : Standing{.leaving = true};
  standing.left = left || synced_.standing.left;
  standing.handed_over |= standing.left || synced_.standing.handed_over;
  if (std::exchange(synced_.standing, standing) == standing) return;
  port_.run([standing](DataPlane& plane) { plane.cluster().set_standing(standing); });
}

void Driver::measure(Time now) {
  if (now < synced_.busy_due || !control_->wants_busy()) return;
  synced_.busy_due = now + kBusyInterval;
  port_.run([](DataPlane& plane) { plane.cluster().report_busy(); });
}

// The list can grow during a leave: another host may fail, or a worker may have just connected.
void Driver::send_workers_away() {
  std::vector<std::string> types = control_->only_here();
  if (types == synced_.only_here) return;
  synced_.only_here = types;
  port_.run(
      [types = std::move(types)](DataPlane& plane) { plane.cluster().send_workers_away(types); });
}

void Driver::rejoin(Time now, std::uint64_t seed) {
  if (started() && control_->joined_at() != kNever) {
    config_.probation = damper_.on_removed(control_->joined_at(), now);
    if (config_.probation > Duration::zero() && !leaving()) {
      port_.observe(control::Event{control::Severity::warn, "membership.flapping",
                                   "removed again; takes shards only after " +
                                       to_text(config_.probation) +
                                       " as a member; check this node's network and pauses"});
    }
  }
  // If this node joins the smaller side of a split, the other one is among its former members.
  for (const auto& [key, node] : connected_) healer_.on_removed(now, node);
  for (const auto& [key, node] : connected_) port_.unsubscribe(key);
  connected_.clear();
  NodeInfo& self = config_.self;
  self.incarnation = incarnations_.after(self.incarnation, in_cluster());
  queued_table_.reset();
  self.key = node_key(self.name, self.incarnation);
  config_.seed = seed;
  // Its workers lose their sessions, and may attach elsewhere.
  std::erase_if(config_.hosts, [](const HostedType& type) { return type.attached; });
  port_.renew(self);
  synced_ = {};
  removed_ = false;
  start(now, false);
  if (stop_) leave(now, *stop_);
}

}  // namespace shardbus::runtime
