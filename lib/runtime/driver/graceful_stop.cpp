#include "runtime/driver/graceful_stop.hpp"

#include <algorithm>
#include <map>
#include <set>

#include "runtime/data/data_plane.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::string_view kDeadLetters = "the commit of its dead letters";

std::uint64_t uncommitted_changes(DataParts& parts) {
  std::map<std::string, std::uint64_t> gauges;
  if (parts.storage != nullptr) parts.storage->add_counters(gauges);
  // The first counts calls, and the change of a hook belongs to none.
  return std::max(gauges["uncommitted"], std::min<std::uint64_t>(gauges["uncommitted_bytes"], 1));
}

// Whether a caller would notice if this ask ended with the node.
bool is_awaited(DataParts& parts, const Asks::Ask& ask) {
  const AskOrigin& origin = ask.origin;
  if (const Call* const call = origin.call) {  // a caller on this node has a slot of its own
    const auto is_remote = [&parts](const Caller& caller) {
      return caller.deadline > parts.context.now && parts.links.knows(NodeKey{caller.address.node});
    };
    return !call->from_outbox &&
           (is_remote(call->caller) || std::ranges::any_of(call->repeats, is_remote));
  }
  const bool both_gone = origin.session == 0 && origin.from_entity &&
                         ask.target == parts.context.self() && parts.standing.handed_over &&
                         parts.standing.others_stay;
  return !both_gone && parts.asks.is_awaited(origin);
}

bool buffers_messages(DataParts& parts) {
  const auto buffers = [](const Shard& shard) { return shard.region.parked() > 0; };
  return parts.held.tells(true) > 0 ||
         std::ranges::any_of(parts.shards.types(), [&](const Type& type) {
           return std::ranges::any_of(type.shards, buffers);
         });
}

std::uint64_t kept_in_regions(DataParts& parts) {
  std::uint64_t tells = 0;
  for (const Type& type : parts.shards.types()) {
    for (const Shard& shard : type.shards)
      tells += shard.region.keeps() ? shard.region.parked() : 0;
  }
  return tells;
}

// Whether all asks that are still awaited have kept ports, which are left to deactivation hooks.
bool only_hooks_can_answer(DataParts& parts) {
  Asks& asks = parts.asks.slots();
  std::set<std::uint64_t> left_to_hooks;
  const auto add = [&](const Caller& caller) {
    if (caller.address.node == parts.context.self().value)
      left_to_hooks.insert(caller.address.slot);
  };
  const auto is_left = [&parts](const Asks::Ask& ask) {
    const Call* const call = ask.origin.call;
    return call != nullptr && call->keeps_port &&
           parts.context.now >=
               std::min(call->port.until, parts.entities.deadlines.patient_until());
  };
  for (const std::uint64_t slot : asks.find_all(is_left)) {
    const Call& call = *asks.at(slot).origin.call;
    left_to_hooks.insert(slot);
    add(call.caller);
    std::ranges::for_each(call.repeats, add);
  }
  return std::ranges::all_of(
      asks.find_all([&parts](const Asks::Ask& ask) { return is_awaited(parts, ask); }),
      [&](std::uint64_t slot) { return left_to_hooks.contains(slot); });
}

// A durable entity can answer them only while its node holds the lease.
bool awaits_kept_ports(DataParts& parts) {
  const DrainDeadlines& deadlines = parts.entities.deadlines;
  return !parts.standing.others_stay && deadlines.patient_until() != kNever &&
         !deadlines.out_of_time() && parts.entities.calls.awaits_kept_port();
}

// The handoff may need the second half of the time. A shard that is still here after the handoff
// timeout may have nowhere to go.
bool wind_down(DataParts& parts, Time began, Time deadline) {
  const Time now = parts.context.now;
  const Duration timeout = parts.context.config.handoff_timeout;
  const Time until = began + (deadline == kNever ? timeout : (deadline - began) / 2);
  parts.entities.calls.kept_ports().stop_node_by({until, parts.entities.deadlines.patient_until()});
  const bool pointless = parts.standing.leaving || parts.links.members().empty();
  if (!parts.wind_down.step(pointless ? now : until)) return false;
  if (now - parts.wind_down.ended() >= timeout) parts.wind_down.stop_holding();
  return true;
}

// The node needs waves only if it has shards that would end with it.
WorkProbe question_of_node(DataParts& parts) {
  // Shards that are still here by then may have no node that can take them after all.
  WorkProbe question{.in_wave = parts.standing.all_leave || parts.entities.deadlines.forced(),
                     .for_node = true};
  if (parts.standing.all_leave) return question;
  for (const Type& type : parts.shards.types()) {
    if (parts.catalog.hosted_elsewhere(type.name) ||
        std::ranges::none_of(type.shards, [](const Shard& shard) { return shard.region.owns(); }))
      continue;
    question.in_wave = true;
    if (!type.info->hosted() && !parts.remote.last_workers().may_return()) continue;
    question.upstream.push_back(type.name);
    question.awaits_callers |= parts.entities.deadlines.patient_until() != kNever &&
                               !parts.context.durable_types.contains(type.name);
  }
  return question;
}

// A node that has left hears of no deaths, so its links are its only failure detector.
void give_up_broken_links(DataParts& parts) {
  for (const NodeKey node : parts.links.members()) {
    if (!parts.links.is_ready(node)) parts.topology.on_death(node);
  }
}

std::string unread_replies(const Sessions& sessions) {
  for (const auto& [number, session] : sessions.all()) {
    if (!sessions.has_unread(*session)) continue;
    return (session->implicit ? "a client without a handshake"
                              : "client '" + session->label + "'") +
           " did not read its replies in time: stop such clients before their node";
  }
  return {};
}

}  // namespace

GracefulStop::Progress GracefulStop::step(DataPlane& plane, Time deadline, bool has_input) {
  if (progress_.done) return progress_;
  has_input_ = has_input;
  DataParts& parts = plane.parts();
  const Time now = parts.context.now;
  if (asks_until_ == kNever) {
    asks_until_ = now;
    callers_ = {now, plane.front().client_calls()};
    earlier_fault_ = parts.entities.faults.last_serial();
    earlier_cut_asks_ = parts.entities.calls.asks_cut();
    earlier_lost_tells_ = parts.entities.faults.lost_tells();
  }
  deadline_ = std::min(deadline_, deadline);
  parts.entities.deadlines.leave_by(deadline_);
  parts.hostless.step(deadline_);
  progress_.leaves = wind_down(parts, callers_.began(), deadline_);
  if (parts.standing.handed_over) {
    waits_for_ = close(plane);
  } else if (parts.standing.leaving) {
    hand_over(plane);
  }
  // A node that is still a member when it exits would be taken for dead.
  if (now >= parts.entities.deadlines.cutoff()) progress_.needs.stage = StopStage::none;
  progress_.needs.served.clear();
  if (progress_.needs.stage == StopStage::working)
    progress_.needs.served = parts.remote.last_workers().served();
  progress_.done = waits_for_.empty() || now >= deadline_;
  if (progress_.done && !waits_for_.empty()) give_up(plane);
  if (progress_.done) parts.entities.moves.end_last_hooks();
  return progress_;
}

bool GracefulStop::may_end_calls(DataPlane& plane, bool busy) {
  DataParts& parts = plane.parts();
  const Time now = parts.context.now;
  if (!has_input_ && !has_work_queued_by(parts.entities.table, callers_.round_began(), now))
    callers_.end_round(now, deadline_, plane.front().client_calls());
  if (busy) return callers_.must_end();
  // A later call may be what lets the entity answer.
  return callers_.is_late(now, deadline_) || !awaits_kept_ports(parts);
}

void GracefulStop::hand_over(DataPlane& plane) {
  DataParts& parts = plane.parts();
  if (parts.standing.alone) progress_.senders = std::max(progress_.senders, Senders::handlers);
  parts.remote.stopping().set_last_nodes(parts.standing.all_leave);
  if (parts.standing.all_leave && !parts.standing.alone && !std::exchange(expects_hooks_, true)) {
    parts.entities.moves.expect_last_hooks();
    detector_->restart();
  }
  const bool busy = has_input_ || plane.inspect().owes(asks_until_);
  const bool needs_worker = parts.remote.last_workers().step(
      {.others_stay = parts.standing.others_stay, .has_input = has_input_});
  // The last clients go only when the work is done, because a handler may be using one of them.
  if (parts.standing.others_stay) {
    parts.session_closer.drain(DrainScope::mobile_clients, parts.standing);
  } else if (may_end_calls(plane, busy) && !needs_worker) {
    parts.session_closer.drain(DrainScope::clients, parts.standing);
  }
  const bool arriving = parts.sessions.scope() >= DrainScope::clients && !calls_ended_;
  if (arriving) {
    asks_until_ = parts.context.now;
    calls_ended_ = parts.session_closer.calls_ended();
  }
  bool working = arriving || busy || needs_worker || awaits_kept_ports(parts);
  if (!working && calls_ended_ && parts.storage && !outbox_settled_) {
    outbox_settled_ = parts.storage->settle_outbox() && uncommitted_changes(parts) == 0;
    working = !outbox_settled_;
  }
  parts.finishing_work = working;
  progress_.needs.stage = working ? StopStage::working : stage_when_idle(plane);
}

// If the whole cluster stops, the hooks run while the entities that they call still have owners.
StopStage GracefulStop::stage_when_idle(DataPlane& plane) {
  DataParts& parts = plane.parts();
  ShardMoves& moves = parts.entities.moves;
  if (parts.standing.alone || parts.context.now >= parts.entities.deadlines.patient_until())
    return StopStage::closing;
  WorkProbe question = question_of_node(parts);
  if (!question.in_wave) return StopStage::working;  // that holds up no move
  detector_->ask(std::move(question));
  if (!detector_->finished()) parts.probes.poll(detector_);
  if (detector_->settled() && !moves.any_draining()) {
    if (parts.storage && parts.standing.all_leave) parts.storage->refuse_events();
    if (moves.start_last_hooks()) detector_->restart();
  }
  return detector_->finished() ? StopStage::standby : StopStage::working;
}

// Callbacks may ask again without end, so their asks count only until the handlers have ended.
void GracefulStop::limit_own_asks(DataPlane& plane, bool working) {
  Asks& asks = plane.parts().asks.slots();
  const std::vector<std::uint64_t> own = asks.find_all(
      [](const Asks::Ask& ask) { return ask.origin.session == 0 && !ask.origin.background; });
  if (working) own_asks_.reset();
  // One step later, the calls that other threads had already made are here too.
  if (!std::exchange(was_idle_, !working) || working) return;
  if (!own_asks_) own_asks_.emplace(own.begin(), own.end());
  for (const std::uint64_t slot : own) asks.at(slot).origin.background = !own_asks_->contains(slot);
}

// Their changes would be lost, and their workers would report them as abandoned. Cutting one is no
// error of this node, so a stop without a deadline must not wait for ever.
bool GracefulStop::awaits_unawaited_handlers(DataParts& parts) {
  if (parts.context.config.test != nullptr) return false;  // they may wait for the test's clock
  const Time now = parts.context.now;
  for (EntityKind& kind : parts.entities.table.kinds()) kind.hold_timers(now);
  const Time patient_until = parts.entities.deadlines.patient_until();
  unawaited_until_ = std::min(unawaited_until_, patient_until != kNever
                                                    ? patient_until
                                                    : now + parts.context.config.handoff_timeout);
  return now < unawaited_until_ && runs_unawaited_handler(parts.entities.table);
}

std::string_view GracefulStop::finish_work(DataPlane& plane) {
  DataParts& parts = plane.parts();
  const bool working = plane.inspect().owes(asks_until_) || plane.inspect().drains() ||
                       uncommitted_changes(parts) > 0;
  const bool settled = parts.older_sessions.settle(working);
  limit_own_asks(plane, working);
  if (!own_asks_) return "its handlers and commits";
  if (!parts.standing.gets_owners()) {
    if (parts.hostless.is_full()) return kDeadLetters;
    parts.hostless.give_up();
    unroutable_tells_ += parts.held.refuse_unroutable();
  }
  const bool asked =
      parts.asks.slots().any([&parts](const Asks::Ask& ask) { return is_awaited(parts, ask); });
  const bool late = parts.context.now >= parts.entities.deadlines.cutoff();
  if ((late || only_hooks_can_answer(parts)) && parts.entities.moves.start_last_hooks())
    return "deactivation hooks";
  if (!asked && awaits_unawaited_handlers(parts)) return "the handlers of timers and events";
  // The workers of a last node may still answer through ports that they have kept.
  if (parts.standing.others_stay || !asked)
    parts.session_closer.drain(DrainScope::all, parts.standing,
                               parts.remote.workers().needed_for_replies());
  if (asked) return "the replies to open asks";
  if (has_input_) return "the input of its PULL port";
  // No coordinator completes the moves of a node that was removed as failed.
  if (!parts.standing.expelled && buffers_messages(parts))
    return "an owner for its buffered messages";
  // So its fences may never pass. A session that ends without FIN_ACK reports its tells itself.
  const auto can_close = [&parts](const auto& one) {
    return !parts.standing.expelled || one.second->closing.step() != core::CloseStep::fin;
  };
  if (!settled || std::ranges::any_of(parts.sessions.closing(), can_close))
    return "its clients and workers";
  return parts.storage && !parts.storage->closed() ? "its store" : "";
}

// A sender that has sent FIN before their shard had an owner goes there as soon as it gets DONE.
bool GracefulStop::kept_tells_arrived(DataPlane& plane) {
  DataParts& parts = plane.parts();
  const std::uint64_t kept = parts.regions.unowned().kept();
  if (kept == 0 || !parts.standing.gets_owners()) return true;
  if (std::exchange(kept_tells_, kept) != kept) barrier_ = parts.barrier.request();
  parts.barrier.tick();
  return parts.barrier.passed(barrier_);
}

std::string_view GracefulStop::close(DataPlane& plane) {
  DataParts& parts = plane.parts();
  progress_.senders = std::max(progress_.senders, Senders::handlers);
  // Its input may be for the shards of other nodes that are leaving.
  if (progress_.needs.stage != StopStage::none)
    progress_.needs.stage = has_input_ ? StopStage::working : StopStage::closing;
  parts.finishing_work = has_input_;
  if (!parts.standing.alone) parts.remote.stopping().set_last_nodes(false);
  if (!parts.left) {
    plane.front().say_goodbye();
    if (parts.standing.gets_owners()) parts.remote.last_workers().on_handed_over();
    // A watch would read again, and so take back each lease that the node releases.
    parts.watched.close();
    parts.watchers.close();
    plane.cluster().give_up_states();
  }
  parts.session_closer.drain(DrainScope::clients, parts.standing,
                             parts.remote.workers().needed_for_replies());
  if (parts.standing.left) give_up_broken_links(parts);
  if (const std::string_view work = finish_work(plane); !work.empty()) return work;
  // If all other members have gone, nobody is left to announce the removal.
  const bool left = parts.standing.left || parts.links.members().empty();
  // The peers on its own side of a split still take it for an owner, and so would send no FIN.
  if (!parts.standing.expelled && !parts.peer_closer.drain(left))
    return "other nodes to stop calling through it";
  if (!kept_tells_arrived(plane)) return "new owners to confirm its forwarded tells";
  progress_.needs.stage = StopStage::none;
  if (!left) return "its removal from the member set";
  parts.sessions.end_calls();
  // One more step, in which the calls that other threads have already made go out.
  if (std::exchange(progress_.senders, Senders::none) != Senders::none) return "its own calls";
  if (!parts.peer_closer.finish()) return "other nodes to acknowledge its close";
  return parts.hostless.unstored() > 0 ? kDeadLetters : "";
}

void GracefulStop::give_up(DataPlane& plane) const {
  DataParts& parts = plane.parts();
  if (!parts.left) {
    plane.cluster().name_stranded();
    plane.cluster().give_up_states();
  } else if (parts.context.cluster_id != 0) {  // nobody relied on a node that never was a member
    parts.context.listener->log(
        LogLevel::warn, "membership.left_unheard",
        "at its deadline, the node was waiting for " + std::string(waits_for_));
  }
}

Status GracefulStop::outcome(DataPlane& plane) const {
  DataParts& parts = plane.parts();
  std::string text;
  const auto add = [&text](const std::string& loss) {
    if (!loss.empty()) text.append(text.empty() ? "" : "; ").append(loss);
  };
  if (!parts.standing.handed_over) {
    add("shards were not handed over within the deadline; raise --leave-timeout, or the deadline "
        "of leave()");
  }
  if (parts.standing.expelled && buffers_messages(parts))
    add("the others removed this node as failed during its handoff; check its network");
  const MoveFaults& faults = parts.entities.faults;
  const std::uint64_t unhandled = plane.inspect().owed(asks_until_) + unroutable_tells_ +
                                  kept_in_regions(parts) + parts.hostless.unstored() +
                                  faults.lost_tells() - earlier_lost_tells_;
  if (unhandled > 0) {
    add(std::to_string(unhandled) + " of the accepted messages went unhandled: keep a host of " +
        "their types running until they are handled, or allow more time");
  }
  if (const std::uint64_t kept = parts.hostless.stored(); kept > 0) {
    add(std::to_string(kept) +
        " of the accepted tells had no worker or were interrupted, and are dead letters: " +
        "run `shardbusctl dead-letters --redeliver-all` for their type once it has a worker");
  }
  const std::size_t open =
      parts.asks.slots().find_all([&](const auto& ask) { return is_awaited(parts, ask); }).size();
  const std::uint64_t unanswered =
      (waits_for_.empty() ? 0 : open) + parts.entities.calls.asks_cut() - earlier_cut_asks_;
  if (unanswered > 0) {
    add(std::to_string(unanswered) +
        " of the accepted asks went unanswered: allow as much time as the longest ask");
  }
  if (const std::uint64_t changes = uncommitted_changes(parts); changes > 0)
    add("the store had not confirmed " + std::to_string(changes) + " of the changes");
  add(unread_replies(parts.sessions));
  add(faults.losses_after(earlier_fault_));
  return text.empty() ? Status() : Status(Errc::timeout, text);
}

}  // namespace shardbus::runtime
