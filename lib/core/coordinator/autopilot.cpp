#include "core/coordinator/autopilot.hpp"

#include <algorithm>
#include <utility>

namespace shardbus::coordinator {
namespace {

constexpr double kDividedBusyMin = 0.02;
// A key is hot if it is busy for this part of the time, and is half of a node's share.
constexpr double kHotKeyBusy = 0.25;
constexpr double kLoneKeyShare = 0.995;  // it has no neighbours to relieve
// So many idle halves show that the load has one source, which the reports do not name.
constexpr int kFutileHalves = 3;
// After a division the aim is lower, so that noise does not cross the threshold later.
constexpr double kCorrectingAim = 0.75;
constexpr Duration kRefusedWaitMin = std::chrono::seconds(10);
constexpr Duration kRefusedWaitMax = std::chrono::hours(1);
constexpr Duration kBudgetSpan = std::chrono::minutes(1);

}  // namespace

class Autopilot::Review {
 public:
  Review(Time now, const AutopilotOptions& options, const Survey& survey, Memory& memory)
      : now_(now), options_(options), survey_(survey), memory_(memory) {
    double busy = 0;
    double capacity = 0;
    for (const Survey::Host& host : survey.hosts) {
      busy += host.busy;
      capacity += host.capacity;
    }
    mean_ = busy / capacity;
    share_ = busy / static_cast<double>(survey.hosts.size());
    smallest_ = std::max(kDividedBusyMin, std::min(threshold(), 1.0) / 2 * share_);
  }

  std::vector<Decision> decide() {
    isolate_hot_keys();
    relieve_hosts();
    std::ranges::stable_sort(decisions_, std::greater{}, &Decision::busy);
    note_cool();
    merge_cool();
    return std::move(decisions_);
  }

 private:
  [[nodiscard]] double threshold() const { return options_.threshold_percent / 100.0; }
  [[nodiscard]] double cool() const { return smallest_ / 4; }
  [[nodiscard]] const Survey::Part& part(ShardId id) const { return survey_.shards.at(id.value); }
  [[nodiscard]] double level(ShardId id) const {
    const Survey::Host& host = survey_.hosts[part(id).host.value_or(0)];
    return mean_ > 0 ? host.busy / host.capacity / mean_ : 1;
  }
  [[nodiscard]] Time since(const Since& times, ShardId id) const {
    return times.contains(id) ? times.at(id) : now_;
  }

  [[nodiscard]] bool divisible(ShardId id) const {
    const Survey::Part& one = part(id);
    if (!survey_.loaded || survey_.hosts.size() < 2 || !one.host) return false;
    // The average lags behind a load that has ended.
    if (one.busy < smallest_ || one.latest < one.busy / 4) return false;
    const Cut* const cut = find_cut(survey_.map, id);
    return one.key_share < kLoneKeyShare && (cut == nullptr || cut->key.empty());
  }

  [[nodiscard]] bool futile_to_split(ShardId id) const {
    const Cut* const own = find_cut(survey_.map, id);
    const ShardId root = own == nullptr ? id : own->root;
    int idle = part(root).latest < cool() ? 1 : 0;
    for (const Cut& cut : survey_.map.cuts) {
      if (cut.automatic && cut.root == root && cut.key.empty() && part(cut.shard).latest < cool())
        ++idle;
    }
    return idle >= kFutileHalves;
  }

  void divide(OrderKind kind, ShardId id, Time wanted_since) {
    const Survey::Part& one = part(id);
    const bool isolates = kind == OrderKind::isolate;
    const bool due = one.measured && now_ - wanted_since >= survey_.patience;
    decisions_.push_back({kind,
                          {survey_.type, id},
                          isolates ? one.key : "",
                          isolates ? one.busy * one.key_share : one.busy,
                          level(id),
                          due ? "" : "the load has to last"});
  }

  void isolate_hot_keys() {
    const Since before = std::exchange(memory_.hot, {});
    for (ShardId id{0}; id.value < survey_.shards.size(); ++id.value) {
      const double busy = part(id).busy * part(id).key_share;
      if (busy < std::max(kHotKeyBusy, share_ / 2) || !divisible(id)) continue;
      memory_.hot[id] = since(before, id);
      divide(OrderKind::isolate, id, memory_.hot[id]);
    }
  }

  // Divides the largest shard of each node that moves cannot bring below the threshold.
  void relieve_hosts() {
    const double limit = 1 + threshold() * (now_ < memory_.correcting_until ? kCorrectingAim : 1);
    const auto one_key = [this](ShardId id) { return part(id).key_share >= 0.5; };
    std::map<std::size_t, ShardId> largest;
    for (ShardId id{0}; id.value < survey_.shards.size(); ++id.value) {
      if (!divisible(id) || level(id) <= limit || (!one_key(id) && futile_to_split(id))) continue;
      ShardId& best = largest.try_emplace(part(id).host.value_or(0), id).first->second;
      if (part(id).busy > part(best).busy) best = id;
    }
    // One time for the type: among equal shards, noise decides which is the largest.
    memory_.uneven_since = largest.empty() ? kNever : std::min(memory_.uneven_since, now_);
    for (const auto& [host, id] : largest) {
      if (memory_.hot.contains(id)) continue;
      divide(one_key(id) ? OrderKind::isolate : OrderKind::split, id, memory_.uneven_since);
    }
  }

  void note_cool() {
    const Since before = std::exchange(memory_.cool, {});
    const auto note = [&](ShardId id) {
      const Survey::Part& one = part(id);
      if (!one.host || (survey_.loaded && one.busy >= cool())) return;
      if (one.measured || before.contains(id)) memory_.cool[id] = since(before, id);
    };
    for (const Cut& cut : survey_.map.cuts) {
      note(cut.shard);
      note(cut.parent);
    }
  }

  void merge_cool() {
    const std::vector<Cut>& cuts = survey_.map.cuts;
    for (auto cut = cuts.rbegin(); cut != cuts.rend(); ++cut) {
      if (!cut->automatic || !memory_.cool.contains(cut->shard)) continue;
      Decision decision{OrderKind::release,
                        {survey_.type, cut->shard},
                        cut->key,
                        part(cut->shard).busy,
                        level(cut->shard)};
      Time cooled = memory_.cool[cut->shard];
      if (cut->key.empty()) {
        const auto halves_either = [&cut](const Cut& later) {
          return later.key.empty() && (later.parent == cut->shard || later.parent == cut->parent);
        };
        if (!memory_.cool.contains(cut->parent) || std::any_of(cuts.rbegin(), cut, halves_either))
          continue;
        decision.kind = OrderKind::merge;
        decision.busy += part(cut->parent).busy;
        cooled = std::max(cooled, memory_.cool[cut->parent]);
      } else {
        std::vector<Cut> others = cuts;
        std::erase(others, *cut);
        if (!part(leaf_of(others, cut->root, cut->key)).host) continue;
      }
      if (now_ - cooled < options_.merge_after) decision.waits = "it has to stay cool";
      decisions_.push_back(std::move(decision));
    }
  }

  Time now_;
  const AutopilotOptions& options_;
  const Survey& survey_;
  Memory& memory_;
  double mean_ = 0;      // per unit of capacity
  double share_ = 0;     // of an average node
  double smallest_ = 0;  // that is divided; moves can level smaller shards
  std::vector<Decision> decisions_;
};

std::vector<Decision> Autopilot::review(Time now, const Survey& survey) {
  Memory& memory = types_[survey.type];
  std::vector<Decision> decisions = Review(now, options_, survey, memory).decide();
  for (Decision& decision : decisions) {
    const auto refusal = memory.refusals.find(decision.shard.shard);
    if (refusal != memory.refusals.end() && now < refusal->second.until) {
      decision.waits = "it was refused; the coordinator's log says why";
    } else if (decision.waits.empty() && budget_full_at_ + cost_of_change() > now + kBudgetSpan) {
      decision.waits = "the budget is used up";
    }
  }
  return decisions;
}

void Autopilot::begun(Time now, const Decision& decision) {
  constexpr Duration kCorrecting = std::chrono::seconds(15);
  budget_full_at_ = std::max(budget_full_at_, now) + cost_of_change();
  if (decision.divides()) types_[decision.shard.type].correcting_until = now + kCorrecting;
}

void Autopilot::ended(Time now, const Decision& decision, bool done) {
  Memory& memory = types_[decision.shard.type];
  const ShardId shard = decision.shard.shard;
  if (done) {
    memory.refusals.erase(shard);
    memory.hot.erase(shard);
    memory.cool.erase(shard);
    return;
  }
  Refusal& refusal = memory.refusals[shard];
  refusal.wait = std::clamp(2 * refusal.wait, kRefusedWaitMin, kRefusedWaitMax);
  refusal.until = now + refusal.wait;
}

Duration Autopilot::cost_of_change() const {
  return kBudgetSpan / options_.changes_per_minute;
}

}  // namespace shardbus::coordinator
