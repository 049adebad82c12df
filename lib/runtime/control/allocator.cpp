#include "runtime/control/allocator.hpp"

#include <algorithm>
#include <utility>

#include "base/model/table.hpp"
#include "base/model/text.hpp"
#include "base/overloaded.hpp"
#include "core/placement/least_shards.hpp"
#include "core/placement/planners.hpp"

namespace shardbus::control {
namespace {

coordinator::Config coordinator_config(const ControlConfig& config) {
  coordinator::Config out;
  out.self = config.self.key;
  out.handoff_timeout = config.handoff_timeout;
  out.cooldown = config.move_cooldown;
  out.planner = config.planner ? config.planner : Planner(placement::by_settings);
  out.autopilot = config.autopilot;
  out.autopilot_patience = config.autopilot_patience;
  out.fallback = placement::least_shards;
  out.break_answer_unchecked = config.break_answer_unchecked;
  return out;
}

}  // namespace

Allocator::Allocator(ControlContext& context, Outbox& outbox, Directory& directory,
                     const Roster& roster, const Liveness& liveness, Leadership& leadership,
                     TableReplica& replica, const OwnTypes& own_types, const KnownTypes& known,
                     StrictGuard& strict)
    : context_(context),
      outbox_(outbox),
      directory_(directory),
      roster_(roster),
      liveness_(liveness),
      leadership_(leadership),
      replica_(replica),
      own_types_(own_types),
      known_(known),
      strict_(strict),
      coordinator_(coordinator_config(context_.config)) {
  on_stored_maps(context_.config.stored_maps);
}

void Allocator::decide() {
  strict_.note_removals();
  if (!leadership_.deciding()) {
    carry_out(coordinator_.step(context_.now, coordinator::Stop{}));
    carry_out(coordinator_.step(context_.now, coordinator::Tick{}));
    return;
  }
  note_held_back();
  carry_out(coordinator_.step(context_.now, coordinator_view()));
  carry_out(coordinator_.step(
      context_.now, coordinator::Decide{leadership_.election().vote().term, replica_.table()}));
  carry_out(coordinator_.step(context_.now, coordinator::Tick{}));
}

coordinator::Ordered Allocator::order(const coordinator::Order& order) {
  leadership_.step(election::Tick{});  // the right may just have ended
  if (!leadership_.deciding())
    return {Errc::not_ready, "this node does not decide; ask the coordinator again"};
  if (order.kind == coordinator::OrderKind::confirm) return strict_.confirm(order);
  coordinator::Ordered answer;
  for (coordinator::Output& output : coordinator_.step(context_.now, order)) {
    if (auto* ordered = std::get_if<coordinator::Ordered>(&output)) answer = std::move(*ordered);
  }
  const bool taken = answer.code == Errc::ok;
  if (order.dry_run) return answer;
  outbox_.event(Severity::info, taken ? "order.taken" : "order.refused",
                to_text(order) + (order.actor.empty() ? "" : " by " + order.actor) +
                    (taken ? "" : ": " + answer.text));
  return answer;
}

// Whoever has repeated a newer term obeys no older one.
void Allocator::command(NodeKey from, Term term, ControlMessage message) {
  if (!takes_part(roster_.set(), from)) {
    ++context_.ignored.unknown_sender;
  } else if (term < leadership_.vote().term) {
    ++context_.ignored.old_command;
    context_.rare.hit(Mark::old_command_refused);
  } else {
    outbox_.add(TellRegion{std::move(message)});
  }
}

template <class Answer>
void Allocator::pass_to_coordinator(NodeKey from, const Answer& answer) {
  const NodeKey coordinator = leadership_.election().coordinator();
  if (leadership_.deciding()) {
    carry_out(coordinator_.step(context_.now, answer));
  } else if (from == context_.self && coordinator != kNoNode && coordinator != context_.self) {
    directory_.send(coordinator, answer);
  } else {
    ++context_.ignored.not_deciding;
  }
}

void Allocator::on_answer(NodeKey from, const RegionAnswer& answer) {
  pass_to_coordinator(from, answer);
}

void Allocator::on_answer(NodeKey from, const PartitionAnswer& answer) {
  if (takes_part(roster_.set(), from)) return pass_to_coordinator(from, answer);
  ++context_.ignored.unknown_sender;
}

void Allocator::on_stored_maps(const std::vector<TypeMap>& types) {
  if (!types.empty()) carry_out(coordinator_.step(context_.now, coordinator::StoredMaps{types}));
}

void Allocator::on_report(NodeKey from, const RegionReport& report) {
  if (report.claimant == context_.self) {
    carry_out(coordinator_.step(context_.now, report));
  } else if (from == context_.self) {
    directory_.send(report.claimant, report);
  } else {
    ++context_.ignored.not_deciding;
  }
}

void Allocator::on_busy(coordinator::Busy busy) {
  if (leadership_.deciding()) carry_out(coordinator_.step(context_.now, std::move(busy)));
}

// What had an owner once gets another one, however few are left: it is waited for.
std::string Allocator::held_back() const {
  const std::size_t up = roster_.members_up();
  if (!roster_.in_set() || up >= context_.config.min_members) return {};
  const auto waits = [this](const HostedType& type) {
    const TypeTable* table = find_type(replica_.table(), type.name);
    return table == nullptr ||
           std::any_of(table->entries.begin(), table->entries.begin() + table->shard_count,
                       [](const TableEntry& entry) { return !entry.generation.known(); });
  };
  if (std::none_of(own_types_.announced().begin(), own_types_.announced().end(), waits)) return {};
  return "below minimum members: " + std::to_string(up) + " of " +
         std::to_string(context_.config.min_members) + ", not allocating";
}

void Allocator::carry_out(std::vector<coordinator::Output> outputs) {
  const auto deliver = [this](NodeKey to, ControlMessage message) {
    if (to == context_.self) {
      outbox_.add(TellRegion{std::move(message)});
    } else {
      directory_.send(to, std::move(message));
    }
  };
  for (coordinator::Output& output : outputs) {
    std::visit(Overloaded{[&](coordinator::Command& o) {
                            std::visit([&](auto& m) { deliver(o.to, std::move(m)); }, o.command);
                          },
                          [&](coordinator::AskReport& o) { deliver(o.to, o.request); },
                          [&](coordinator::Publish& o) {
                            replica_.publish(std::move(o.delta), coordinator_.table());
                          },
                          [](coordinator::Ordered&) {},  // order() has taken it
                          [&](coordinator::Note& o) {
                            const bool bad = o.name == "coordinator.planner_failed" ||
                                             o.name == "coordinator.hot_shard" ||
                                             o.name == "autopilot.refused" ||
                                             o.name == "partition.failed";
                            outbox_.event(bad ? Severity::warn : Severity::info, o.name.c_str(),
                                          std::move(o.text));
                          }},
               output);
  }
}

coordinator::View Allocator::coordinator_view() const {
  coordinator::View view;
  view.first_homes = roster_.members_up() >= context_.config.min_members;
  view.strict_homes = context_.now >= strict_.free_at();
  view.unproven_dead = liveness_.unproven();
  for (const Member& member : roster_.set().members) {
    const NodeKey key = member.node.key;
    coordinator::Peer peer;
    peer.key = key;
    peer.name = member.node.name;
    peer.state = member.state;
    peer.dead = contains(liveness_.dead(), key);
    const Digest* heard = directory_.digest_of(key);
    if (key == context_.self) {
      peer.hosts = known_.agreeing(own_types_.announced());
      peer.traits = context_.config.traits;
      peer.leaving = roster_.self_leaving();
      peer.stop = roster_.stop_needs();
    } else {
      peer.reachable = liveness_.detector().reach(key) == failure::Reach::reachable;
      peer.heard = heard != nullptr;
      if (peer.heard) {
        peer.hosts = known_.agreeing(heard->hosts);
        peer.traits = heard->traits;
        peer.leaving = heard->leaving;
        peer.stop = heard->stop;
      }
    }
    const bool newer =
        peer.reachable && !peer.dead && heard != nullptr && heard->table > replica_.table().version;
    view.newer_table = view.newer_table || newer;
    view.peers.push_back(std::move(peer));
  }
  return view;
}

void Allocator::note_held_back() {
  std::string now = held_back();
  if (now == held_back_) return;
  held_back_ = std::move(now);
  if (!held_back_.empty()) {
    outbox_.event(Severity::warn, "coordinator.held_back", held_back_);
  } else if (roster_.members_up() >= context_.config.min_members) {
    outbox_.event(Severity::info, "coordinator.minimum_reached",
                  std::to_string(roster_.members_up()) + " members are up, allocating");
  }
}

}  // namespace shardbus::control
