#include "runtime/control/departure.hpp"

#include <algorithm>

#include "base/model/table.hpp"

namespace shardbus::control {
namespace {

constexpr Duration kFirstTable = std::chrono::seconds(2);  // that a node waits for before it leaves
constexpr Duration kWorkReport = std::chrono::milliseconds(100);

}  // namespace

Departure::Departure(ControlContext& context, Outbox& outbox, const Directory& directory,
                     Roster& roster, const Liveness& liveness, Leadership& leadership,
                     const TableReplica& replica, const OwnTypes& own_types, Overlaps& overlaps,
                     const Gossip& gossip)
    : context_(context),
      outbox_(outbox),
      directory_(directory),
      roster_(roster),
      liveness_(liveness),
      leadership_(leadership),
      replica_(replica),
      own_types_(own_types),
      overlaps_(overlaps),
      gossip_(gossip) {}

void Departure::request(Time now) {
  if (leave_by_ == kNever) leave_by_ = now + kFirstTable;
  context_.stale.look_again();
}

// The first report waits too, so that a trickle of short messages does not prolong the leave.
void Departure::set_working(bool working) {
  progress_at_ = working ? std::min(progress_at_, context_.now + kWorkReport) : kNever;
}

// One shard speaks for its type. All types stay, because a handler may call any of them.
std::vector<RegionAnswer> Departure::take_progress() {
  std::vector<RegionAnswer> answers;
  if (context_.now < progress_at_) return answers;
  progress_at_ = context_.now + kWorkReport;
  for (const TypeTable& type : replica_.table().types) {
    const auto own = std::ranges::find(type.entries, context_.self, &TableEntry::owner);
    if (own == type.entries.end()) continue;
    const ShardId shard{static_cast<std::uint32_t>(own - type.entries.begin())};
    answers.push_back(
        {RegionAnswerKind::progress, {type.name, shard}, own->generation, context_.self});
  }
  return answers;
}

// A table that the others have and this node has not yet is waited for: what was sent from here has
// no route without it.
void Departure::begin() {
  if (roster_.self_leaving() || leave_by_ == kNever) return;
  const bool waits =
      roster_.in_set() && replica_.table().version == TableVersion{} &&
      std::any_of(directory_.digests().begin(), directory_.digests().end(),
                  [](const auto& peer) { return peer.second.table != TableVersion{}; });
  if (waits && context_.now < leave_by_) return;
  roster_.start_leaving();
  context_.stale.look_again();
}

void Departure::proceed() {
  if (!liveness_.staying().empty() && leadership_.election().claiming()) {
    leadership_.step(election::GiveUp{});
  }
  if (roster_.cluster_id() != 0 && !nobody_else()) return;  // SelfRemoved will tell
  outbox_.leave_done();
}

// Nobody is left to say whether the version that removes this node counted, and it cannot decide in
// a set that it is not in: only as a new incarnation can it be of use again.
void Departure::give_up_when_orphaned() {
  if (roster_.cluster_id() == 0 || !nobody_else()) return;
  overlaps_.report("the others removed this node, and died");
  outbox_.down_self("all members that were removing this node have died");
}

// Those that left before it learn from it alone that the version without them counts, so the last
// one goes when it has said so.
void Departure::leave_as_last() {
  if (progress_at_ != kNever) return;  // its strict types need the lease of a member
  const MemberSet& set = roster_.set();
  const bool alone = roster_.in_set() && set.members.size() == 1 && set.counted;
  if (!roster_.self_leaving() || outbox_.stopped() || !alone ||
      gossip_.published().set != brief_of(set))
    return;
  context_.rare.hit(Mark::last_leaves);
  outbox_.leave_done();
}

std::vector<std::string> Departure::only_here() const {
  std::vector<std::string> result;
  const KeySet others =
      roster_.self_leaving() && !outbox_.stopped() ? liveness_.staying() : KeySet{};
  if (others.empty()) return result;
  for (const HostedType& type : own_types_.announced()) {
    const bool elsewhere = std::any_of(others.begin(), others.end(), [&](NodeKey key) {
      const Digest* peer = directory_.digest_of(key);
      return peer != nullptr && find_hosted(peer->hosts, type.name) != nullptr;
    });
    if (!elsewhere) result.push_back(type.name);
  }
  return result;
}

// Of a version that removes this node, those that it leaves behind say whether it counts.
bool Departure::nobody_else() const {
  const std::vector<Member>& members = roster_.set().members;
  return !roster_.in_set() && !members.empty() &&
         std::all_of(members.begin(), members.end(), [this](const Member& member) {
           return contains(liveness_.dead(), member.node.key);
         });
}

}  // namespace shardbus::control
