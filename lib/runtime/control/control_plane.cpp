// Hands each input to the part that it concerns. status.cpp has the queries.
#include "runtime/control/control_plane.hpp"

#include <algorithm>

#include "base/model/features.hpp"
#include "runtime/control/parts.hpp"

namespace shardbus::control {
namespace {

// Visits a ControlMessage.
struct Recipient {
  Parts& parts;
  NodeKey from;

  void operator()(const BeginHandoff& m) const {
    parts.allocator.command(from, m.generation.term, m);
  }
  void operator()(const PrepareHandoff& m) const {
    parts.allocator.command(from, m.generation.term, m);
  }
  void operator()(const RehomeShard& m) const {
    parts.allocator.command(from, m.generation.term, m);
  }
  // It names an old generation on purpose.
  void operator()(const FreezeShard& m) const {
    parts.allocator.command(from, parts.leadership.vote().term, m);
  }
  void operator()(const ReportRequest& m) const { parts.allocator.command(from, m.term, m); }
  void operator()(const PartitionCommand& m) const {
    parts.allocator.command(from, m.ticket.term, m);
  }
  void operator()(const PartitionAnswer& m) const { parts.allocator.on_answer(from, m); }
  void operator()(const RegionAnswer& m) const { parts.allocator.on_answer(from, m); }
  void operator()(const RegionReport& m) const { parts.allocator.on_report(from, m); }
  void operator()(const TablePull& m) const { parts.replica.on_pull(from, m); }
  void operator()(const TablePart& m) const { parts.replica.adopt(from, m.table); }
  void operator()(const TableDelta& m) const { parts.replica.on_delta(from, m); }
  void operator()(const Digest& m) const {
    parts.intake.on_linked(from, m);
    parts.loads.on_linked(from, m);
  }
  void operator()(const JoinRequest& m) const {
    // It could not read the next table. It asks again, and is told why if the change is made.
    const Setting feature{kFeatureSetting, std::string(kPartitionsFeature)};
    if (parts.allocator.core().repartitions() && std::ranges::count(m.settings, feature) == 0)
      return;
    if (m.cluster == parts.context.config.cluster) parts.allocator.on_stored_maps(m.maps);
    parts.desk.on_request(from, m);
  }
  void operator()(const JoinRefused& m) const { parts.applicant.on_refusal(m); }
  void operator()(const DownRequest& m) const {
    if (takes_part(parts.roster.set(), from)) parts.deaths.believe(m.node, "operator");
  }
};

}  // namespace

ControlPlane::ControlPlane(Time now, ControlConfig config)
    : parts_(std::make_unique<Parts>(now, std::move(config))) {
  if (parts_->context.config.bootstrap) parts_->changes.found_cluster();
}

ControlPlane::ControlPlane(ControlPlane&&) noexcept = default;
ControlPlane& ControlPlane::operator=(ControlPlane&&) noexcept = default;
ControlPlane::~ControlPlane() = default;

void ControlPlane::on_tick(Time now) {
  parts_->enter(now);
}

void ControlPlane::on_digest(Time now, const Digest& digest) {
  if (parts_->enter(now)) parts_->intake.accept(digest);
}

void ControlPlane::on_heartbeat(Time now, const Heartbeat& heartbeat) {
  if (parts_->enter(now)) parts_->quiescence.on_heartbeat(heartbeat);
}

void ControlPlane::on_delta(Time now, NodeKey from, const TableDelta& delta) {
  if (parts_->enter(now)) parts_->replica.on_delta(from, delta);
}

void ControlPlane::on_message(Time now, NodeKey from, const ControlMessage& message) {
  if (parts_->enter(now)) return std::visit(Recipient{*parts_, from}, message);
  if (const auto* const digest = std::get_if<Digest>(&message)) {
    parts_->context.now = now;
    parts_->intake.on_linked_after_stop(from, *digest);
  }
}

void ControlPlane::on_traffic(Time now, NodeKey from) {
  if (!parts_->enter(now)) return;
  parts_->liveness.step(failure::Traffic{from});
  if (!takes_part(parts_->roster.set(), from)) parts_->quiescence.on_stranger();
}

void ControlPlane::on_link_lost(Time now, NodeKey node) {
  if (parts_->enter(now)) parts_->liveness.step(failure::LinkLost{node});
}

// Of a node that already left, a refused connection says nothing.
void ControlPlane::on_proof_of_death(Time now, NodeKey node) {
  if (parts_->enter(now)) parts_->deaths.learn(node, "connection refused");
}

// Final even if the split has healed since, as an operator's `down` is.
void ControlPlane::on_exclusion(Time now, const downing::Exclusion& exclusion) {
  if (!parts_->enter(now)) return;
  if (exclusion.node != parts_->context.self)
    return parts_->deaths.learn(exclusion.node, exclusion.reason);
  parts_->resolver.carry_out({downing::DownSelf{exclusion.reason}});
}

void ControlPlane::on_outranked(Time now, Time since, const std::string& reason) {
  if (!parts_->enter(now)) return;
  parts_->overlaps.report_outranked(since, reason);
  parts_->outbox.down_self(reason);
}

void ControlPlane::on_hosted_types(Time now, std::vector<HostedType> hosts) {
  if (parts_->enter(now)) parts_->own_types.offer(std::move(hosts));
}

std::vector<ServerMark> ControlPlane::exchange_servers(std::vector<ServerMark> own) {
  parts_->servers.set_own(std::move(own));
  return parts_->servers.others();
}

std::string ControlPlane::server_refusal() const {
  return parts_->servers.refusal();
}

void ControlPlane::on_seed(Time now, const NodeInfo& contact, const std::string& cluster,
                           std::uint64_t cluster_id) {
  if (parts_->enter(now)) parts_->applicant.on_seed(contact, cluster, cluster_id);
}

void ControlPlane::on_busy(Time now, BusyReport report) {
  if (parts_->enter(now)) parts_->loads.on_own(std::move(report));
}

void ControlPlane::leave(Time now, const StopNeeds& needs) {
  if (parts_->enter(now)) parts_->departure.request(needs);
}

void ControlPlane::down(Time now, const std::string& name, const std::string& actor) {
  if (parts_->enter(now)) parts_->deaths.down_by_name(name, actor);
}

coordinator::Ordered ControlPlane::order(Time now, const coordinator::Order& order) {
  if (!parts_->enter(now)) return {Errc::stopped, {}};
  if (order.kind >= coordinator::OrderKind::split && !parts_->desk.joiners().empty())
    return {Errc::not_ready, "a node is joining, and may not support splits; try again"};
  return parts_->allocator.order(order);
}

std::vector<ControlOutput> ControlPlane::take_outputs() {
  parts_->conclude();
  return parts_->outbox.take();
}

Time ControlPlane::next_deadline() const {
  const Parts& parts = *parts_;
  if (parts.outbox.stopped()) return kNever;
  const Time now = parts.context.now;
  Time next = std::min({parts.liveness.detector().next_deadline(),
                        parts.leadership.election().next_deadline(),
                        parts.allocator.core().next_deadline(), parts.gossip.next_deadline(),
                        parts.applicant.next_deadline(), parts.quiescence.next_deadline()});
  if (const Time free = parts.strict.free_at(); free > now) next = std::min(next, free);
  if (takes_part(parts.roster.set(), parts.context.self)) {
    next = std::min(next, parts.resolver.core().next_deadline());
  }
  return std::max(next, now);
}

}  // namespace shardbus::control
