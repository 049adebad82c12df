#include "core/delivery/termination_detector.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"

namespace shardbus::core {

void TerminationDetector::ask(WorkProbe question) {
  if (question.in_wave == question_.in_wave && question.upstream == question_.upstream &&
      question.types == question_.types && question.awaits_callers == question_.awaits_callers)
    return;
  if (question.types != question_.types) members_.clear();
  question_ = std::move(question);
  upstream_ = {question_.upstream.begin(), question_.upstream.end()};
  restart();
}

void TerminationDetector::set_members(const std::vector<NodeKey>& members) {
  const auto has_gone = [&members](const auto& one) {
    return std::ranges::count(members, one.first) == 0;
  };
  std::erase_if(members_, has_gone);
  for (const NodeKey key : members) members_.try_emplace(key);
}

void TerminationDetector::restart() {
  waves_ = waves_without_hooks_ = 0;
  settled_ = false;
  for (auto& [key, member] : members_) member.at_cut.reset();
  begin_wave();
}

void TerminationDetector::begin_wave() {
  for (auto& [key, member] : members_)
    member = {.last = std::move(member.last), .at_cut = {}, .at_earlier_cut = member.at_cut};
}

std::optional<WorkProbe> TerminationDetector::next_probe(NodeKey member, std::uint64_t id,
                                                         Time now) {
  constexpr Duration kResend = std::chrono::milliseconds(500);  // a broken link may have lost it
  invariant(id != 0, "a probe has an id");
  Member& asked = members_.at(member);
  if (now < asked.due) return std::nullopt;
  asked.due = now + kResend;
  if (asked.open == 0) asked.open = id;
  WorkProbe probe = question_;
  probe.id = asked.open;
  probe.upstream = {upstream_.begin(), upstream_.end()};
  if (asked.at_cut && asked.last) probe.progress = asked.last->progress;
  // The second wave has those that were on their way during the first.
  probe.with_client_asks = waves_ < 2 && !was_settled_;
  probe.holds_timers = waves_ >= kWavesForCalls || was_settled_;
  return probe;
}

void TerminationDetector::on_report(NodeKey member, const WorkReport& report, Time now) {
  // All members may be asking each other.
  constexpr Duration kPausePerMember = std::chrono::milliseconds(2);
  const auto found = members_.find(member);
  if (found == members_.end() || report.id == 0 || report.id != found->second.open) return;
  Member& from = found->second;
  from.open = 0;
  from.due = now + kPausePerMember * static_cast<int>(members_.size());
  from.last = report;
  const std::size_t known = upstream_.size();
  for (const std::string& caller : report.callers) {
    if (upstream_.size() < kUpstreamMax) upstream_.insert(caller);
  }
  if (upstream_.size() > known) return restart();
  if (!from.at_cut) from.at_cut = report;
  const auto is_done = [](const auto& one) { return one.second.at_cut && one.second.last->done; };
  if (std::ranges::all_of(members_, is_done)) end_wave();
}

void TerminationDetector::end_wave() {
  bool calls = false, tells = false, caller_tells = false, input = false, hooks = false;
  for (const auto& [key, member] : members_) {
    const auto &before = member.at_earlier_cut, &after = member.at_cut;
    calls |= !before || !after || before->arrivals != after->arrivals;
    tells |= !before || !after || before->entity_tells != after->entity_tells;
    caller_tells |= !before || !after || before->caller_tells != after->caller_tells;
    input |= before && after && before->inputs != after->inputs;
    hooks |= after && after->hooks_due;
  }
  ++waves_;
  if (input) ++waves_with_input_;
  if (waves_with_input_ >= kWavesForCalls) caller_tells = false;
  waves_without_hooks_ = hooks ? 0 : waves_without_hooks_ + 1;
  settled_ = !calls || (waves_ >= kWavesForCalls && !tells && !caller_tells);
  was_told_ = tells;
  invariant(!settled_ || waves_ >= 2, "one wave cannot show that nothing is on its way");
  was_settled_ |= settled_;
  begin_wave();
}

bool TerminationDetector::hooks_due() const {
  return std::ranges::any_of(
      members_, [](const auto& one) { return one.second.last && one.second.last->hooks_due; });
}

std::optional<bool> TerminationDetector::has_staying_host(const std::string& type) const {
  bool all_answered = !members_.empty();
  for (const auto& [key, member] : members_) {
    if (member.last && std::ranges::count(member.last->staying, type) > 0) return true;
    all_answered &= member.last.has_value();
  }
  return all_answered ? std::optional(false) : std::nullopt;
}

}  // namespace shardbus::core
