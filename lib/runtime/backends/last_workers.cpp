#include "runtime/backends/last_workers.hpp"

#include <algorithm>
#include <functional>

#include "base/hash.hpp"
#include "runtime/entity/inspection.hpp"

namespace shardbus::runtime {

void LastWorkers::send_away(std::vector<std::string> types) {
  only_here_ = std::move(types);
  if (phase_ == Phase::sent_away || phase_ == Phase::sent_again) retire_all();
  send_when_due();
}

void LastWorkers::send_when_due() {
  if (phase_ != Phase::serving || only_here_.empty()) return;
  backlog_until_ = std::min(backlog_until_, context_.recent());
  const DrainDeadlines& deadlines = entities_.deadlines;
  if (deadlines.patient_until() != kNever && !deadlines.forced() && has_backlog(false)) return;
  phase_ = Phase::sent_away;
  retire_all();
}

void LastWorkers::on_handed_over() {
  phase_ = Phase::sent_again;
  retire_all();
}

void LastWorkers::retire_all() {
  for (const std::string& name : only_here_) {
    const TypeInfo* const type = catalog_.find(name);
    if (type == nullptr) continue;
    for (Worker* const worker : workers_.hosts_of(*type)) {
      if (worker->stops) continue;
      workers_.retire(*worker);
      search_ends_ = context_.now + context_.config.handoff_timeout;
      expected_until_ = context_.now + context_.config.unknown_type_wait;
    }
  }
}

// Whether it has messages that only a worker of this node can handle.
bool LastWorkers::is_stranded(const Work& work) const {
  return work.cell != nullptr && !work.shard->local() &&
         !catalog_.hosted_elsewhere(work.shard->kind.info->name) &&
         awaited_in(work, context_.now).queued;
}

// That of the node's own types counts too, because their handlers may call the workers.
bool LastWorkers::has_backlog(bool with_running) const {
  return std::ranges::any_of(entities_.table.works(), [&](const std::unique_ptr<Work>& work) {
    if (work->cell == nullptr || work->lacks_host()) return false;
    const Awaited awaited = awaited_in(*work, context_.now, backlog_until_);
    return (awaited.queued || (with_running && awaited.running)) &&
           !catalog_.hosted_elsewhere(work->shard->kind.info->name);
  });
}

// The coordinator's own patience began with the stop, and the backlog may have used it up.
bool LastWorkers::is_searching() const {
  return (phase_ == Phase::sent_away || phase_ == Phase::sent_again) && others_stay_ &&
         context_.now < std::min(search_ends_, entities_.deadlines.patient_until());
}

LastWorkers::Verdict LastWorkers::on_hello(const wire::Hello& hello) {
  constexpr std::size_t kRefusedMax = 4096;
  const auto needs_it = [&](const std::unique_ptr<Work>& work) {
    return is_stranded(*work) &&
           std::ranges::count(hello.types, work->shard->kind.info->name, &HostedType::name) > 0;
  };
  const auto is_only_here = [this](const HostedType& type) {
    return !catalog_.hosted_elsewhere(type.name);
  };
  if (std::ranges::any_of(hello.types, is_only_here)) {
    expected_until_ = context_.now + context_.config.unknown_type_wait;
    if (hello.stopping) return take_back(hello, "it is the last host of a type, and is stopping");
  }
  if (std::ranges::none_of(entities_.table.works(), needs_it)) return Verdict::unneeded;
  const bool is_new = refused_.size() < kRefusedMax &&
                      refused_.insert(fnv1a64(hello.process.id, fnv1a64(hello.node.name))).second;
  if ((is_new && others_stay_) || (phase_ == Phase::sent_again && is_searching()))
    return Verdict::try_others_first;
  if (phase_ <= Phase::sent_away) {
    phase_ = Phase::taken_back;
    backlog_until_ = context_.now;
  }
  if (phase_ == Phase::sent_again && others_stay_) phase_ = Phase::staying;
  return take_back(hello, "messages wait for it, and it has found no other node");
}

LastWorkers::Verdict LastWorkers::take_back(const wire::Hello& hello, const std::string& reason) {
  logged_wait_ = false;
  context_.listener->log(LogLevel::info, "worker.taken_back",
                         "worker=" + hello.node.name + " reason=" + reason);
  return Verdict::taken_back;
}

// Messages wait for a worker that is changing nodes. Durable tells also wait for a new one.
const Work* LastWorkers::find_unhosted_work() const {
  for (const std::unique_ptr<Work>& work : entities_.table.works()) {
    if (work->cell == nullptr || work->shard->pause != Pause::no_host || !is_stranded(*work))
      continue;
    if (context_.now < expected_until_) return work.get();
    if (context_.now < work->shard->paused_since + context_.config.durable_tell_wait &&
        context_.now < entities_.deadlines.patient_until() &&
        work->mailbox.find(std::mem_fn(&Letter::is_durable_tell)) != nullptr)
      return work.get();
  }
  return nullptr;
}

// A worker that was sent away counts while it runs handlers, which may await a stranded shard.
std::vector<std::string> LastWorkers::served() const {
  if (!workers_.node_leaves() || entities_.deadlines.out_of_time()) return {};
  std::set<std::string> names;
  for (const auto& [session, worker] : workers_.all()) {
    if (worker.stops || (worker.leaving && worker.invokes == 0)) continue;
    for (const std::uint32_t index : worker.types) {
      const std::string& name = catalog_.at(index).name;
      if (!catalog_.hosted_elsewhere(name)) names.insert(name);
    }
  }
  return {names.begin(), names.end()};
}

bool LastWorkers::step(Stop stop) {
  const Time now = context_.now;
  others_stay_ = stop.others_stay;
  if (stop.has_input) backlog_until_ = now;
  send_when_due();
  const auto is_on_its_way = [](const auto& one) {
    return one.second.leaving && !one.second.stops;
  };
  if (std::ranges::any_of(workers_.all(), is_on_its_way))
    expected_until_ = now + context_.config.unknown_type_wait;
  const Work* const unhosted = find_unhosted_work();
  if (unhosted != nullptr && now >= expected_until_ && !std::exchange(logged_wait_, true)) {
    context_.listener->log(LogLevel::warn, "worker.awaited",
                           "type=" + unhosted->shard->kind.info->name +
                               " reason=its tells would end with this node; start a worker");
  }
  const bool done =
      phase_ == Phase::taken_back && !stop.has_input && unhosted == nullptr && !has_backlog(true);
  if (phase_ == Phase::taken_back && (done || now >= entities_.deadlines.patient_until())) {
    phase_ = Phase::sent_again;  // if no node stays, they go when one joins
    search_ends_ = now + context_.config.handoff_timeout;
    refused_.clear();
    if (others_stay_) retire_all();
  }
  // Asks from after the stop began do not keep the shards by themselves.
  const auto is_finishing = [](const auto& one) { return one.second.finishing; };
  const bool goes_later = phase_ == Phase::taken_back ||
                          (phase_ == Phase::serving && !only_here_.empty()) ||
                          std::ranges::any_of(workers_.all(), is_finishing);
  return unhosted != nullptr || is_searching() || (others_stay_ && goes_later);
}

}  // namespace shardbus::runtime
