#include "runtime/entity/slow_drain.hpp"

namespace shardbus::runtime {
namespace {

const Turn* long_turn_of(const Work* work, Time long_ago) {
  if (work == nullptr || work->turns.empty()) return nullptr;
  const Turn& turn = *work->turns.front();
  return turn.kind == Turn::Kind::invoke && turn.since <= long_ago ? &turn : nullptr;
}

}  // namespace

bool precedes_drain(const Turn& turn) {
  if (turn.kind != Turn::Kind::invoke) return false;
  const Letter::Progress& own = turn.letters.front()->progress;
  return !own.admitted || own.owed;
}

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

void LongHandlers::add(const EntityShard& shard, Time long_ago) {
  if (shard.turns == 0) return;
  for (const Cell::Owner& cell : shard.cells) {
    const Turn* const turn = long_turn_of(cell->work, long_ago);
    if (turn == nullptr) continue;
    methods.emplace(turn->method());
    hold_up |= precedes_drain(*turn);
  }
}

void serve_meanwhile(EntityTable& table, EntityShard& shard, const LongHandlers& handlers,
                     Time long_ago) {
  constexpr std::size_t kPerEntity = 64;  // so that the drain ends soon after the long handler
  const auto admit = [&table](Work& work, Letter& letter) {
    letter.progress.admitted = true;
    EntityTable::note(work, letter);
    table.schedule(work);
  };
  for (const Cell::Owner& cell : shard.cells) {
    Work* const work = cell->work;
    const Turn* const turn = long_turn_of(work, long_ago);
    if (turn != nullptr && precedes_drain(*turn)) {
      for (Letter& letter : work->mailbox) {  // the handler may be waiting for one of these
        if (letter.traits.access == MethodAccess::reentrant &&
            letter.message().method != turn->method())
          admit(*work, letter);
      }
    }
    if (work == nullptr || !work->turns.empty()) continue;
    std::size_t left = kPerEntity;
    for (Letter& letter : work->mailbox) {
      if (left-- == 0 || handlers.methods.contains(letter.message().method)) break;
      admit(*work, letter);
    }
  }
}

void serve_needed(EntityTable& table, EntityShard& shard) {
  for (const auto& [id, hooks] : shard.progress.woken_by) {
    const Cell* const cell = shard.cells.find(id);
    // Only probes can end a cycle of hooks.
    if (!hooks.empty() || cell == nullptr || cell->work == nullptr) continue;
    Work& work = *cell->work;
    if (!work.turns.empty()) continue;
    const Letter* last = nullptr;
    for (const Letter& letter : work.mailbox) {
      if (letter.traits.chained) last = &letter;
    }
    if (last == nullptr) continue;
    for (Letter* at = work.mailbox.front(); at != last->next; at = at->next) {
      at->progress.admitted |=
          at->traits.chained || (at->message().flags & wire::kFlagFromEntity) != 0;
      EntityTable::note(work, *at);
    }
    table.schedule(work);
  }
}

}  // namespace shardbus::runtime
