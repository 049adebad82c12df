#include "runtime/backends/suspects.hpp"

namespace shardbus::runtime {

bool Suspects::admit(const Worker& worker, bool dead, Work& work, const Letter& letter) {
  constexpr std::size_t kWaitingMax = 16384;  // the Watchdog wakes the rest
  if (worker.suspect_turn == 0 && !dead) return true;
  if (work.mailbox.find([](const Letter& one) { return !one.traits.suspect; }) != nullptr) {
    Letter& own = *work.mailbox.find([&letter](const Letter& one) { return &one == &letter; });
    entities_.turns.refuse(work.mailbox.take(own), Errc::overloaded,
                           "another message that was running when a worker died is being tried");
    entities_.table.schedule(work);
    return false;
  }
  work.hints.waits = Work::Hints::Waits::for_suspect;
  std::set<Name>& names = waiting_[worker.session];
  if (names.size() < kWaitingMax) names.emplace(work.shard->key(), work.cell->id());
  return false;
}

// Loading an entity may be what kills the worker.
void Suspects::on_started(Worker& worker, const Turn& turn) {
  const Letter* const cause =
      turn.kind == Turn::Kind::activate ? turn.cell->work->mailbox.front() : turn.letters.front();
  if (cause != nullptr && cause->traits.suspect) worker.suspect_turn = turn.number;
}

void Suspects::on_completed(const Worker& worker) {
  const auto found = waiting_.find(worker.session);
  if (worker.suspect_turn != 0 || found == waiting_.end()) return;
  for (std::set<Name>& names = found->second; !names.empty();) {
    const Name name = std::move(names.extract(names.begin()).value());
    const Cell* const cell = entities_.table.shard(name.first).cells.find(name.second);
    if (cell != nullptr && cell->work != nullptr &&
        cell->work->hints.waits == Work::Hints::Waits::for_suspect)
      return entities_.table.schedule(*cell->work);
  }
  waiting_.erase(found);
}

}  // namespace shardbus::runtime
