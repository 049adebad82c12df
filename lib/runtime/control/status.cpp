// What operators and tests see of the control plane.
#include "base/model/text.hpp"
#include "runtime/control/control_plane.hpp"
#include "runtime/control/parts.hpp"

namespace shardbus::control {
namespace {

std::vector<MemberStatus> member_rows(const Parts& parts) {
  std::vector<MemberStatus> rows;
  const KeySet going = parts.roster.leaving();
  const failure::Detector& detector = parts.liveness.detector();
  for (const Member& member : parts.roster.set().members) {
    const NodeKey key = member.node.key;
    MemberStatus row;
    row.member = member;
    row.leaving = contains(going, key);
    if (key == parts.context.self) {
      row.traits = parts.context.config.traits;
    } else {
      if (const Digest* heard = parts.directory.digest_of(key)) row.traits = heard->traits;
      row.reach = contains(parts.liveness.dead(), key) ? failure::Reach::dead : detector.reach(key);
      row.phi = detector.phi(parts.context.now, key);
    }
    row.load = parts.replica.shards_of(key);
    rows.push_back(std::move(row));
  }
  return rows;
}

}  // namespace

ControlStatus ControlPlane::status() const {
  const Parts& parts = *parts_;
  const ControlConfig& config = parts.context.config;
  const MemberSet& set = members();
  ControlStatus status;
  status.self = config.self;
  status.in_cluster = parts.roster.in_set() && !parts.outbox.stopped();
  status.leaving = parts.roster.self_leaving();
  status.cluster_id = cluster_id();
  status.term = vote().term;
  status.coordinator = parts.leadership.election().coordinator();
  status.authority = authority();
  status.stamp = set.stamp;
  status.counted = set.counted;
  status.evidence = set.evidence;
  status.table = table().version;
  status.min_members = config.min_members;
  status.downing = downing::to_text(config.downing);
  status.awaits_server = parts.servers.is_stalled();
  status.held_back = parts.allocator.held_back();
  if (status.held_back.empty()) status.held_back = parts.servers.refusal();
  if (status.held_back.empty()) status.held_back = parts.own_types.cut_off();
  for (const HostedType& type : known_types()) status.hosted_types.push_back(type.name);
  status.strict_waits = parts.strict.waits();
  status.differs = parts.known.own_difference();
  if (status.differs.empty()) status.differs = parts.own_types.withheld();
  for (const auto& [key, info] : parts.directory.infos()) {
    if (find_member(set, key) == nullptr) status.strangers.emplace(key, info.name);
  }
  status.members = member_rows(parts);
  if (parts.leadership.deciding()) {
    status.handoffs = parts.allocator.core().handoffs();
    status.waiting_moves = parts.allocator.core().waiting_moves();
  }
  return status;
}

std::string ControlPlane::state_text() const {
  const Parts& parts = *parts_;
  const IgnoredInputs& inputs = ignored();
  const auto count = [](const char* name, std::uint64_t value) {
    return std::string(" ") + name + "=" + std::to_string(value);
  };
  return parts.context.config.self.name + " " + shardbus::to_text(parts.context.self) +
         (parts.outbox.stopped() ? " stopped" : "") +
         (parts.roster.self_leaving() ? " leaving" : "") + "\n  " +
         parts.roster.core().state_text() + "\n  " + parts.leadership.election().state_text() +
         "\n  " + parts.liveness.detector().state_text() + "\n  " +
         parts.resolver.core().state_text() + "\n  " + parts.allocator.core().state_text() +
         "\n  table " + shardbus::to_text(table()) + "\n  ignored" +
         count("other_cluster", inputs.other_cluster) + count("old_digest", inputs.old_digest) +
         count("old_incarnation", inputs.old_incarnation) +
         count("duplicate_name", inputs.duplicate_name) +
         count("unknown_sender", inputs.unknown_sender) + count("old_command", inputs.old_command) +
         count("old_table", inputs.old_table) + count("unknown_death", inputs.unknown_death) +
         count("not_deciding", inputs.not_deciding) + "\n";
}

Marks ControlPlane::marks() const {
  Marks all = parts_->context.rare;
  all.add(parts_->liveness.detector().marks());
  all.add(parts_->roster.core().marks());
  all.add(parts_->leadership.election().marks());
  all.add(parts_->allocator.core().marks());
  return all;
}

Time ControlPlane::strict_until() const {
  return parts_->outbox.stopped() ? Time{} : parts_->leadership.lease_until();
}

const AllocationTable& ControlPlane::table() const {
  return parts_->replica.table();
}

const MemberSet& ControlPlane::members() const {
  return parts_->roster.set();
}

const std::vector<HostedType>& ControlPlane::known_types() const {
  return parts_->known.types();
}

bool ControlPlane::knows_cluster() const {
  const auto has_table = [](const auto& peer) { return peer.second.table != TableVersion{}; };
  return parts_->roster.in_set() && (table().version != TableVersion{} ||
                                     std::ranges::none_of(parts_->directory.digests(), has_table));
}

Standing ControlPlane::standing() const {
  return parts_->departure.standing();
}

std::vector<std::string> ControlPlane::only_here() const {
  return parts_->departure.only_here();
}

const downing::Side& ControlPlane::side() const {
  return parts_->resolver.core().side();
}

ClusterSide ControlPlane::heard_side() const {
  // A node that has left hears nobody any more. Its last side could outrank those that stayed.
  return parts_->outbox.stopped() ? ClusterSide{} : parts_->liveness.heard_side();
}

ClusterSide ControlPlane::possible_side() const {
  return parts_->liveness.possible_side();
}

bool ControlPlane::is_quiescent() const {
  return parts_->quiescence.holds();
}

bool ControlPlane::skips_answers() const {
  return parts_->quiescence.skips_answers();
}

bool ControlPlane::member_lacks(std::string_view feature) const {
  return std::ranges::any_of(members().members, [&](const Member& member) {
    const Digest* heard = parts_->directory.digest_of(member.node.key);
    return heard != nullptr && std::ranges::count(heard->traits.features, feature) == 0;
  });
}

QueueSupport ControlPlane::queue_support() const {
  QueueCensus census;
  census.add(parts_->context.config.traits.features);
  if (census.support() == QueueSupport::older_member || !parts_->roster.in_set())
    return QueueSupport::unknown;
  for (const Member& member : members().members) {
    if (member.node.key == parts_->context.self || member.state >= MemberState::down) continue;
    const Digest* const heard = parts_->directory.digest_of(member.node.key);
    heard == nullptr ? census.add_unheard() : census.add(heard->traits.features);
  }
  return census.support();
}

coordinator::AutopilotStatus ControlPlane::autopilot() const {
  if (!parts_->leadership.deciding()) return {};
  return parts_->allocator.core().autopilot();
}

bool ControlPlane::wants_busy() const {
  return parts_->loads.wanted();
}

Time ControlPlane::joined_at() const {
  return parts_->roster.joined_at();
}

const Vote& ControlPlane::vote() const {
  return parts_->leadership.vote();
}

Authority ControlPlane::authority() const {
  return parts_->leadership.election().authority();
}

std::uint64_t ControlPlane::cluster_id() const {
  return parts_->roster.cluster_id();
}

const IgnoredInputs& ControlPlane::ignored() const {
  return parts_->context.ignored;
}

coordinator::Plan ControlPlane::plan(Time now) const {
  return parts_->allocator.core().plan(now);
}

std::string ControlPlane::name_of(NodeKey node) const {
  return parts_->directory.name_of(node);
}

std::vector<coordinator::MapChange> ControlPlane::map_changes() const {
  return parts_->allocator.core().map_changes();
}

Duration ControlPlane::usual_move() const {
  return parts_->allocator.core().usual_move();
}

const std::deque<Change>& ControlPlane::history() const {
  return parts_->replica.history();
}

}  // namespace shardbus::control
