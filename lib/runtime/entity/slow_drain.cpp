#include "runtime/entity/slow_drain.hpp"

#include <set>

namespace shardbus::runtime {

void admit_owed(EntityTable& table, EntityShard& shard) {
  constexpr std::size_t kPerEntity = 256;  // so that the host can still end before its deadline
  for (const Cell::Owner& cell : shard.cells) {
    Work* const work = cell->work;
    if (work == nullptr) continue;
    std::size_t left = kPerEntity;
    const auto admit = [&](Letters& letters) {
      for (Letter& letter : letters) {
        if (left == 0 || (shard.kind.durable != nullptr && letter.sequence > work->hints.last_ask))
          return;
        --left;
        if (letter.progress.tick != 0 || std::exchange(letter.progress.admitted, true)) continue;
        letter.progress.owed = true;
        EntityTable::note(*work, letter);
      }
    };
    for (const std::shared_ptr<Turn>& turn : work->turns) admit(turn->letters);  // may come back
    admit(work->mailbox);
    table.schedule(*work);
  }
}

bool serve_meanwhile(EntityTable& table, EntityShard& shard, Time long_ago) {
  constexpr std::size_t kPerEntity = 64;  // so that the drain ends soon after the long handler
  const auto admit = [&table](Work& work, Letter& letter) {
    letter.progress.admitted = true;
    EntityTable::note(work, letter);
    table.schedule(work);
  };
  std::set<std::string_view> long_methods;
  std::vector<Work*> idle;
  bool held_up = false;
  for (const Cell::Owner& cell : shard.cells) {
    Work* const work = cell->work;
    if (work == nullptr) continue;
    if (work->turns.empty()) {
      if (!work->mailbox.empty()) idle.push_back(work);
      continue;
    }
    const Turn& turn = *work->turns.front();
    if (turn.kind != Turn::Kind::invoke || turn.since > long_ago) continue;
    long_methods.insert(turn.method());
    const Letter::Progress& own = turn.letters.front()->progress;
    if (own.admitted && !own.owed) continue;
    held_up = true;
    for (Letter& letter : work->mailbox) {  // the handler may be waiting for one of these
      if (letter.traits.access == MethodAccess::reentrant &&
          letter.message().method != turn.method())
        admit(*work, letter);
    }
  }
  if (!held_up) return false;
  for (Work* const work : idle) {
    std::size_t left = kPerEntity;
    for (Letter& letter : work->mailbox) {
      if (left-- == 0 || long_methods.contains(letter.message().method)) break;
      admit(*work, letter);
    }
  }
  return true;
}

}  // namespace shardbus::runtime
