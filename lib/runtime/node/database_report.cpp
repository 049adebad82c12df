#include "runtime/node/database_report.hpp"

#include <cmath>

namespace shardbus::runtime {

void DatabaseReport::show(const store::Directory& directory, const balancing::Advice& advice) {
  using balancing::kRows;
  using balancing::kWrites;
  const std::vector<store::Database>& all = directory.databases;
  note = advice.note;
  loads.clear();
  moves.clear();
  for (std::size_t number = 0; number < advice.databases.size(); ++number) {
    if (all[number].removed()) continue;
    const balancing::Weight& load = advice.databases[number];
    loads.push_back({all[number].name, std::llround(load[kRows]), std::llround(load[kWrites])});
  }
  if (!advice.move) return;
  const balancing::Decision& move = *advice.move;
  moves.push_back({move.type, all[move.from].name, all[move.to].name,
                   balancing::kCauses.at(move.measure),
                   std::llround(advice.databases[move.from][move.measure]),
                   std::llround(move.mean[move.measure]), std::llround(move.moved[kRows]),
                   std::llround(move.moved[kWrites]), move.shards});
}

void DatabaseReport::record(const store::Directory& directory) {
  constexpr std::ptrdiff_t kKept = 1000;  // fits a frame
  for (const auto& [type, move] : directory.moves) {
    if (move.cause.empty() || move.phase != store::MovePhase::moved) continue;
    if (std::exchange(recorded[type], move.time_ms) == move.time_ms) continue;
    for (const auto& [shard, from] : move.from) {
      history.push_back({0, type, shard, directory.databases[from].name,
                         directory.databases[move.to].name, move.cause, move.time_ms});
    }
  }
  std::ranges::stable_sort(history, {}, &Moved::time_ms);
  if (std::ssize(history) > kKept) history.erase(history.begin(), history.end() - kKept);
}

}  // namespace shardbus::runtime
