#include "core/release/outdated_views.hpp"

#include <algorithm>

namespace shardbus::release {
namespace {

bool could_load_rewritten(const Description& former, const Description& host) {
  return former.version == host.version &&
         (host.persistence == Persistence::events ||
          std::ranges::none_of(differences(former, host), [](const Difference& one) {
            return one.part == Difference::Part::state && one.effect >= Difference::Effect::routed;
          }));
}

}  // namespace

bool outdates_views(const Description& reader, const Description& writer) {
  if (reader.view.kind == Shape::Kind::any) return false;
  if (writer.view.kind == Shape::Kind::any) return true;
  return std::ranges::any_of(differences(writer, reader), [](const Difference& one) {
    return one.part == Difference::Part::view && one.change != Difference::Change::other;
  });
}

BackfillPlan plan_backfill(const History& history, const std::set<std::uint64_t>& running) {
  BackfillPlan plan;
  for (const Release& one : history.releases()) {
    const Description& writer = *one.description;
    const auto replaces = [&](std::uint64_t digest) {
      const Release* const host = history.find(digest);
      return host != nullptr && host->description->defined &&
             outdates_views(*host->description, writer) &&
             (one.retired || could_load_rewritten(writer, *host->description));
    };
    const Backfill reached = one.backfill.value_or(Backfill{});
    if (reached.done || running.empty() || !std::ranges::all_of(running, replaces)) continue;
    if (plan.writers.empty() || reached.from < plan.from) plan.from = reached.from;
    plan.announced = plan.announced && one.backfill;
    plan.writers.emplace(writer.digest, one.revision);
  }
  return plan;
}

}  // namespace shardbus::release
