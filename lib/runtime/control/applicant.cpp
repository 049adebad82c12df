#include "runtime/control/applicant.hpp"

#include <algorithm>

#include "base/model/features.hpp"
#include "runtime/control/join_terms.hpp"

namespace shardbus::control {
namespace {

constexpr Duration kRefusedAgain = std::chrono::seconds(5);

}  // namespace

Applicant::Applicant(ControlContext& context, Outbox& outbox, Directory& directory, Roster& roster,
                     const OwnTypes& own_types, Gossip& gossip)
    : context_(context),
      outbox_(outbox),
      directory_(directory),
      roster_(roster),
      own_types_(own_types),
      gossip_(gossip) {}

KeySet Applicant::contacts() const {
  KeySet result;
  if (roster_.cluster_id() != 0) return result;
  for (const NodeInfo& contact : contacts_) insert(result, contact.key);
  if (join_coordinator_ != kNoNode) insert(result, join_coordinator_);
  return result;
}

Time Applicant::next_deadline() const {
  return roster_.cluster_id() == 0 && !contacts_.empty() ? join_at_ : kNever;
}

void Applicant::on_seed(const NodeInfo& contact, const std::string& cluster,
                        std::uint64_t cluster_id) {
  if (contact.key == context_.self || cluster_id == 0) return;
  if (cluster != context_.config.cluster) {
    ++context_.ignored.other_cluster;
    outbox_.event(Severity::error, "join.cluster_mismatch",
                  contact.name + " belongs to '" + cluster + "', this node to '" +
                      context_.config.cluster + "'");
    return;
  }
  // A cluster that nobody speaks for any more is given up for one that answers.
  if (roster_.cluster_id() == 0 && context_.now - join_heard_ > kJoinerForgotten) {
    join_cluster_id_ = 0;
    join_coordinator_ = kNoNode;
    contacts_.clear();
  }
  const std::uint64_t mine = roster_.cluster_id() != 0 ? roster_.cluster_id() : join_cluster_id_;
  if (mine != 0 && mine != cluster_id) {
    ++context_.ignored.other_cluster;
    outbox_.event(Severity::error, "join.two_clusters",
                  contact.name + " belongs to another cluster of the same name");
    return;
  }
  if (roster_.cluster_id() != 0) return;
  join_cluster_id_ = cluster_id;
  join_heard_ = context_.now;
  directory_.remember(contact);
  const bool known = std::any_of(contacts_.begin(), contacts_.end(),
                                 [&](const NodeInfo& c) { return c.key == contact.key; });
  if (known) return;
  std::erase_if(contacts_, [&](const NodeInfo& c) { return c.name == contact.name; });
  contacts_.push_back(contact);
  join_at_ = context_.now;
}

// Only a set that names this node makes it a member.
void Applicant::learn_contact(const Digest& digest) {
  if (join_cluster_id_ != 0 && digest.cluster_id != join_cluster_id_) return;
  join_heard_ = context_.now;
  if (find_member(digest.set, context_.self) != nullptr) {
    roster_.enter_cluster(digest.cluster_id);
    context_.stale.look_again();
    outbox_.event(Severity::info, "join.accepted",
                  "cluster " + std::to_string(roster_.cluster_id()));
    return;
  }
  const NodeKey claimant = digest.vote.claimant;
  if (claimant == kNoNode || claimant == join_coordinator_) return;
  if (is_brief(digest.set)) return gossip_.ask_for_set(digest.from.key);
  if (find_member(digest.set, claimant) == nullptr) return;
  join_coordinator_ = claimant;
  join_at_ = context_.now;
}

void Applicant::ask() {
  if (roster_.cluster_id() != 0 || contacts_.empty() || context_.now < join_at_) return;
  join_at_ = context_.now + context_.config.join_interval;
  JoinRequest request{context_.config.cluster, context_.config.self, own_types_.announced(),
                      join_settings(context_.config), context_.config.stored_maps};
  for (const std::string& feature : context_.config.traits.features) {
    request.settings.push_back({kFeatureSetting, feature});
  }
  if (!context_.config.downing_store.empty()) {
    request.settings.push_back({"downing_store", context_.config.downing_store});
  }
  // Workers keep no node out: those that differ are sent away once the cluster is known here.
  std::erase_if(request.hosts, [](const HostedType& type) { return type.attached; });
  if (join_coordinator_ != kNoNode) directory_.send(join_coordinator_, request);
  // The coordinator may have changed without this node hearing of it: contacts pass it on.
  for (const NodeInfo& contact : contacts_) {
    if (contact.key != join_coordinator_) directory_.send(contact.key, request);
  }
}

void Applicant::on_refusal(const JoinRefused& refusal) {
  if (roster_.cluster_id() != 0) return;
  const Errc code = static_cast<Errc>(refusal.code);
  const ErrorInfo& info = error_info(code);
  // The other node of this name may be an own former life that nobody missed yet.
  // What it is refused for may change: a setting here is another after a restart, one there, too.
  const bool stays = info.retry != Retry::same_call && code != Errc::duplicate_node;
  if (stays) join_at_ = context_.now + kRefusedAgain;
  outbox_.add(
      Event{Severity::error, "join.refused", std::string(info.name) + ": " + refusal.text, code});
  if (code != Errc::stale_incarnation) return;
  context_.rare.hit(Mark::join_stale);
  outbox_.down_self(refusal.text);
}

}  // namespace shardbus::control
