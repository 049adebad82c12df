#include "runtime/control/gossip.hpp"

#include <algorithm>
#include <utility>

namespace shardbus::control {

Gossip::Gossip(const ControlContext& context, Outbox& outbox, Directory& directory,
               const Roster& roster, Liveness& liveness, Leadership& leadership,
               const TableReplica& replica, const OwnTypes& own_types, const Quiescence& quiescence)
    : context_(context),
      outbox_(outbox),
      directory_(directory),
      roster_(roster),
      liveness_(liveness),
      leadership_(leadership),
      replica_(replica),
      own_types_(own_types),
      quiescence_(quiescence),
      published_at_(context_.now - context_.config.digest_interval) {}

void Gossip::answer(NodeKey to) {
  Time& last = answered_at_[to];
  const bool recent = last != Time{} && context_.now < last + context_.config.digest_interval / 4;
  if (recent) return;
  last = context_.now;
  directory_.send(to, numbered_digest(true));
}

void Gossip::keep_answers(const std::function<bool(NodeKey)>& needed) {
  std::erase_if(answered_at_, [&](const auto& last) { return !needed(last.first); });
}

Time Gossip::next_deadline() const {
  return publish_pending_ ? digest_due() : std::min(digest_due(), heartbeat_due());
}

Time Gossip::digest_due() const {
  if (publish_pending_) return published_at_ + context_.config.digest_gap;
  if (!quiescence_.holds()) return published_at_ + context_.config.digest_interval;
  // All members begin at the same moment, so each takes a phase of its own.
  const Duration period = quiescence_.long_interval();
  const Duration phase(static_cast<Duration::rep>(context_.self.value));
  return published_at_ + period - (published_at_.time_since_epoch() + phase) % period;
}

Time Gossip::heartbeat_due() const {
  if (!quiescence_.beats()) return beat_at_ ? context_.now : kNever;
  return beat_at_ ? *beat_at_ + context_.config.digest_interval : context_.now;
}

void Gossip::publish(NodeKey join_coordinator) {
  publish_digest(join_coordinator);
  if (!publish_pending_ && context_.now >= heartbeat_due()) publish_heartbeat();
}

void Gossip::publish_heartbeat() {
  const bool leads = leadership_.election().claiming();
  Heartbeat heartbeat{context_.self, ++digest_number_};
  beat_at_.reset();
  if (quiescence_.beats()) {
    beat_at_ = context_.now;
    heartbeat.repeats = unchanged_since_;
    heartbeat.vote = leads ? heartbeat.number : leadership_.vote().digest;
    const Duration age = leads ? context_.now - quiescence_.all_heard_at() : Duration{};
    heartbeat.age_ms =
        static_cast<std::uint32_t>(std::chrono::ceil<std::chrono::milliseconds>(age).count());
    leadership_.digest_sent(heartbeat.number);
  }
  outbox_.add(PublishHeartbeat{heartbeat, !leads});
}

// What changed goes out at once; a repeat of a newer digest of the same claimant can wait.
void Gossip::publish_digest(NodeKey join_coordinator) {
  Digest digest = make_digest();
  digest.vote.digest = 0;
  publish_pending_ = !(digest == published_);
  if (context_.now < digest_due()) return;
  const bool with_list = list_is_due();
  published_ = std::move(digest);
  published_at_ = context_.now;
  Digest numbered = numbered_digest(true);
  if (std::exchange(publish_pending_, false)) unchanged_since_ = numbered.number;
  // Fresh subscriptions lose what is published before they stand: a joiner and its coordinator also
  // use the link.
  const bool is_coordinator = leadership_.election().claiming();
  const Member* me = find_member(roster_.set(), context_.self);
  const bool settled = me != nullptr && me->state != MemberState::joining;
  if (!settled && leadership_.election().coordinator() != kNoNode && !is_coordinator) {
    directory_.send(leadership_.election().coordinator(), numbered);
  } else if (!settled && join_coordinator != kNoNode && roster_.cluster_id() != 0) {
    directory_.send(join_coordinator, numbered);
  }
  if (is_coordinator) {
    for (const Member& member : roster_.set().members) {
      if (member.state == MemberState::joining) directory_.send(member.node.key, numbered);
    }
  }
  if (!with_list) numbered.set = brief_of(numbered.set);
  outbox_.add(PublishDigest{std::move(numbered)});
}

// The lease counts from the sending of a numbered digest, so each number goes out at once.
Digest Gossip::numbered_digest(bool with_list) {
  Digest digest = make_digest();
  if (with_list) digest.set = roster_.set();
  digest.number = ++digest_number_;
  digest.repeats = repeats();
  digest.load = replica_.shards_of(context_.self);
  if (leadership_.election().claiming()) digest.vote.digest = digest.number;
  leadership_.digest_sent(digest.number);
  return digest;
}

// Who gets a digest over the link and has a newer set answers with its own, in full.
void Gossip::ask_for_set(NodeKey from) {
  if (context_.now < set_pull_at_ || contains(liveness_.dead(), from)) return;
  set_pull_at_ = context_.now + context_.config.pull_interval;
  directory_.send(from, numbered_digest(false));
}

Digest Gossip::make_digest() {
  Digest digest;
  digest.cluster = context_.config.cluster;
  digest.cluster_id = roster_.cluster_id();
  digest.from = context_.config.self;
  digest.vote = leadership_.election().vote();
  digest.resigned = leadership_.election().resigned();
  digest.set = brief_of(roster_.set());
  digest.unreachable = liveness_.unheard().told;
  digest.dead = liveness_.dead();
  digest.hosts = own_types_.announced();
  digest.table = replica_.table().version;
  digest.table_hash = replica_.hash();
  digest.leaving = roster_.self_leaving();
  digest.stop = roster_.stop_needs();
  digest.traits = context_.config.traits;
  digest.traits.servers = own_types_.servers().own();
  return digest;
}

// Of members of this node's set only: whoever is not in it any more is vouched for no longer.
std::vector<Repeat> Gossip::repeats() const {
  std::vector<Repeat> result;
  for (const Member& member : roster_.set().members) {
    const Digest* heard = directory_.digest_of(member.node.key);
    if (heard == nullptr || contains(liveness_.dead(), member.node.key)) continue;
    const std::vector<HostedType>& hosts = heard->hosts;
    const bool strict = std::any_of(hosts.begin(), hosts.end(),
                                    [](const HostedType& type) { return type.placement.strict; });
    if (strict) result.push_back({member.node.key, heard->number});
  }
  return result;
}

// The list goes out with the version, from who made it; and then from each member in turn, about
// one in each interval, for those that missed it. So its cost does not grow with the square of the
// nodes.
bool Gossip::list_is_due() const {
  if (quiescence_.holds()) return false;  // all members have the same
  const MemberSet& set = roster_.set();
  const bool news = set.stamp.claimant == context_.self && set.stamp != published_.set.stamp;
  const std::uint64_t turns = std::max<std::uint64_t>(1, set.members.size());
  return news || (digest_number_ + context_.self.value) % turns == 0;
}

}  // namespace shardbus::control
