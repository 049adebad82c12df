#include "runtime/data/work_survey.hpp"

#include "runtime/data/data_parts.hpp"
#include "runtime/entity/inspection.hpp"

namespace shardbus::runtime {
namespace {

class WorkSurvey {
 public:
  WorkSurvey(DataParts& parts, const WorkProbe& probe) : parts_(parts), probe_(probe) {
    for (const auto& [session, worker] : parts.remote.workers().all()) {
      if (!worker.stops) continue;
      for (const auto& [type, offer] : worker.offers) stopping_[type] = &worker;
    }
  }

  // A worker outlives its leaving node, but that node's shards do not.
  [[nodiscard]] bool stops(const TypeInfo& type) const {
    if (parts_.standing.leaving && (type.local || probe_.for_node)) return true;
    return stopping_.contains(type.index) && !parts_.remote.workers().has_staying_host(type);
  }

  [[nodiscard]] bool covers(const TypeInfo& type) const {
    return stops(type) || std::ranges::count(probe_.upstream, type.name) > 0;
  }

  [[nodiscard]] bool hooks_due() const {
    if (probe_.for_node) return parts_.entities.moves.owes_last_hooks();
    return parts_.remote.stopping().has_work_for_hooks();
  }

  [[nodiscard]] bool has_work(Time cut) const {
    if (probe_.for_node && parts_.finishing_work) return true;
    const auto awaits_owner = [this](const wire::Message& held) {
      const TypeInfo* const type = parts_.catalog.find(held.type);
      return held.kind == wire::Kind::tell && type != nullptr &&
             (covers(*type) || !stopping_.empty() || parts_.standing.leaving) && gets_a_host(*type);
    };
    const auto is_sending = [this](const auto& one) {
      const FrontSession* const session = parts_.sessions.find(one.second->session);
      return session != nullptr && !session->deferred.empty();
    };
    return std::ranges::any_of(parts_.entities.table.works(),
                               [&](const auto& work) { return is_unfinished(*work, cut); }) ||
           std::ranges::any_of(stopping_, is_sending) ||
           std::ranges::any_of(parts_.held.messages(), awaits_owner);
  }

 private:
  [[nodiscard]] bool gets_a_host(const TypeInfo& type) const {
    WorkerDirectory& workers = parts_.remote.workers();
    if (!parts_.standing.leaving && (type.local || !workers.hosts_of(type).empty())) return true;
    return !type.hosted() && !type.refused && parts_.catalog.hosted_elsewhere(type.name) &&
           !workers.lacks_other_hosts(type);
  }

  [[nodiscard]] bool is_stuck(const Work& work) const {
    if (work.turns.empty()) return false;
    const Turn& turn = *work.turns.front();
    const Duration usual =
        turn.letters.empty() ? Duration{} : turn.letters.front()->method().elapsed.mean();
    return parts_.context.now - turn.since > parts_.context.config.handoff_timeout + 2 * usual;
  }

  // The worker that asks may have left this node a moment ago, and its new node's digest be late.
  [[nodiscard]] bool follows_asker(const TypeInfo& type) const {
    return parts_.standing.leaving && parts_.standing.others_stay && !type.hosted() &&
           std::ranges::count(probe_.types, type.name) > 0;
  }

  // Unless a deadline bounds the wait, work counts only while it advances.
  [[nodiscard]] bool can_finish(Work& work) const {
    const TypeInfo& type = *work.shard->kind.info;
    const Pause pause = work.shard->pause;
    if (!covers(type)) return false;
    if (work.lacks_host())
      return pause == Pause::no_host && (gets_a_host(type) || follows_asker(type));
    if (!stops(type)) {
      return pause != Pause::no_store && pause != Pause::no_lease &&
             (probe_.awaits_callers || !is_stuck(work));
    }
    const auto found = stopping_.find(type.index);
    if (found == stopping_.end()) return true;
    const Worker& worker = *found->second;
    if (!work.turns.empty()) return worker.has_deadline || !is_stuck(work);
    return !worker.finishing || parts_.remote.stopping().takes(worker, work, *work.mailbox.front());
  }

  [[nodiscard]] bool is_unfinished(Work& work, Time cut) const {
    if (work.cell == nullptr || (work.turns.empty() && work.mailbox.empty()) || !can_finish(work))
      return false;
    // Timers and hooks may send messages too.
    if (!work.turns.empty() && work.turns.front()->since <= cut) {
      const Letter* const first = work.turns.front()->letters.front();
      if (first == nullptr || first->progress.tick != 0) return true;
    }
    const Awaited awaited = awaited_in(work, parts_.context.now, cut, probe_.with_client_asks);
    return awaited.queued || awaited.running;
  }

  DataParts& parts_;
  const WorkProbe& probe_;
  std::map<std::uint32_t, const Worker*> stopping_;  // by type
};

std::vector<std::string> further_callers(DataParts& parts, const std::vector<std::string>& types) {
  std::set<std::string> found;
  for (const EntityKind& kind : parts.entities.table.kinds()) {
    if (kind.callers.empty() || std::ranges::count(types, kind.info->name) == 0) continue;
    for (const std::string& caller : kind.callers) {
      if (found.size() < wire::kTypesMax && std::ranges::count(types, caller) == 0)
        found.insert(caller);
    }
  }
  return {found.begin(), found.end()};
}

// Its fences would go unanswered until the cluster has removed that member.
bool has_failed_link(Links& links) {
  return std::ranges::any_of(links.members(), [&links](NodeKey member) {
    return links.at(member).features() && !links.is_ready(member);
  });
}

}  // namespace

WorkReport survey_work(DataParts& parts, const WorkProbe& probe) {
  using std::chrono::microseconds;
  const DataContext& context = parts.context;
  const WorkSurvey survey(parts, probe);
  WorkReport report{probe.id, probe.progress};
  for (const std::string& name : probe.types) {
    const TypeInfo* const type = parts.catalog.find(name);
    if (type != nullptr && !parts.standing.leaving && !type->refused &&
        parts.remote.workers().has_staying_host(*type))
      report.staying.push_back(name);
  }
  if (!probe.in_wave) return report;
  report.callers = further_callers(parts, probe.upstream);
  report.arrivals = context.counted(Count::delivered);
  report.hooks_due = survey.hooks_due();
  for (EntityKind& kind : parts.entities.table.kinds()) {
    if (kind.info == nullptr || !survey.covers(*kind.info)) continue;
    report.inputs += kind.inputs;
    if (!survey.stops(*kind.info)) {
      if (probe.awaits_callers) report.caller_tells += kind.entity_tells;
      continue;
    }
    // Otherwise they wait in their mailboxes for the next worker.
    if (kind.durable == nullptr || parts.standing.leaving) report.entity_tells += kind.entity_tells;
    if (probe.holds_timers && context.config.test == nullptr) kind.hold_timers(context.now);
  }
  auto& [cut, barrier] = report.progress;
  if (cut == 0) {
    const auto now = std::chrono::floor<microseconds>(context.recent().time_since_epoch());
    cut = static_cast<std::uint64_t>(now.count()) + 1;
  }
  if (barrier == 0 && !survey.has_work(Time(microseconds(cut)))) barrier = parts.barrier.request();
  if (barrier == 0) return report;
  parts.barrier.tick();
  report.done = parts.barrier.passed(barrier) || has_failed_link(parts.links);
  return report;
}

}  // namespace shardbus::runtime
