#include "runtime/backends/suspects.hpp"

namespace shardbus::runtime {

namespace {

std::ptrdiff_t free_places(const Worker& worker, bool prime) {
  constexpr std::ptrdiff_t kSuspectsMax = 16;
  return (prime ? 1 : kSuspectsMax) -
         std::ranges::count_if(worker.suspect_turns,
                               [prime](const auto& one) { return one.second == prime; });
}

}  // namespace

bool Suspects::admit(const Worker& worker, bool dead, Work& work, const Letter& letter) {
  constexpr std::size_t kWaitingMax = 16384;  // the Watchdog wakes the rest
  if (free_places(worker, letter.traits.prime_suspect) > 0 && !dead) return true;
  if (work.mailbox.find([](const Letter& one) { return !one.traits.suspect; }) != nullptr) {
    Letter& own = *work.mailbox.find([&letter](const Letter& one) { return &one == &letter; });
    entities_.turns.refuse(work.mailbox.take(own), Errc::overloaded,
                           "another message that was running when a worker died is being tried");
    entities_.table.schedule(work);
    return false;
  }
  work.hints.waits = Work::Hints::Waits::for_suspect;
  std::set<Name>& names = waiting_[{worker.session, letter.traits.prime_suspect}];
  if (names.size() < kWaitingMax) names.emplace(work.shard->key(), work.cell->id());
  return false;
}

// Loading an entity may be what kills the worker.
void Suspects::on_started(Worker& worker, const Turn& turn) {
  const Letter* const cause =
      turn.kind == Turn::Kind::activate ? turn.cell->work->mailbox.front() : turn.letters.front();
  if (cause != nullptr && cause->traits.suspect)
    worker.suspect_turns[turn.number] = cause->traits.prime_suspect;
}

void Suspects::on_completed(const Worker& worker) {
  for (const bool prime : {false, true}) {
    const auto found = waiting_.find({worker.session, prime});
    if (found == waiting_.end()) continue;
    std::set<Name>& names = found->second;
    for (auto places = free_places(worker, prime); places > 0 && !names.empty();) {
      const Name name = std::move(names.extract(names.begin()).value());
      const Cell* const cell = entities_.table.shard(name.first).cells.find(name.second);
      if (cell == nullptr || cell->work == nullptr ||
          cell->work->hints.waits != Work::Hints::Waits::for_suspect)
        continue;
      entities_.table.schedule(*cell->work);
      --places;
    }
    if (names.empty()) waiting_.erase(found);
  }
}

}  // namespace shardbus::runtime
