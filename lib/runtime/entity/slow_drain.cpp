#include "runtime/entity/slow_drain.hpp"

#include "base/quick_hash.hpp"
#include "wire/headers.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::size_t kPerEntity = 64;  // so that the drain ends soon after the work that delays it

const Turn* long_turn_of(const Work* work, Time long_ago) {
  if (work == nullptr || work->turns.empty()) return nullptr;
  const Turn& turn = *work->turns.front();
  return turn.kind == Turn::Kind::invoke && turn.since <= long_ago ? &turn : nullptr;
}

// The same for all asks from one entity to one method of another.
std::uint64_t hash_of_call(const Letter& ask) {
  const wire::Message& message = ask.message();
  const wire::CallChain chain = wire::parse_chain(wire::parse_headers(message.headers).chain);
  const std::uint64_t callee = quick_hash(message.method, quick_hash(message.id, 0));
  return chain.empty() ? callee
                       : quick_hash(chain.back().id, quick_hash(chain.back().type, callee));
}

// The first such ask, after the messages from entities that it must not overtake. Empty if those
// are many, since running them could delay the drain.
std::vector<Letter*> up_to_needed_call(const Work& work) {
  constexpr std::size_t kLettersMax = 16;
  const std::vector<std::uint64_t>& needed = work.shard->progress.needed_calls;
  std::vector<Letter*> letters;
  for (Letter& letter : work.mailbox) {
    if (!letter.traits.chained && (letter.message().flags & wire::kFlagFromEntity) == 0) continue;
    letters.push_back(&letter);
    if (letter.traits.chained && std::ranges::count(needed, hash_of_call(letter)) > 0)
      return letters;
    if (letters.size() == kLettersMax) break;
  }
  return {};
}

bool ends_in_time(const Work& work, Letter& letter, const KeptPorts& ports) {
  return work.cell->phase() == core::Phase::active &&
         ports.has_time_for(letter.method().elapsed.mean(),
                            work.shard->backend->port_limits(*work.cell));
}

}  // namespace

bool precedes_drain(const Turn& turn) {
  return turn.kind == Turn::Kind::invoke && !turn.letters.front()->progress.admitted;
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

Letter* next_for_ports(const Work& work, const KeptPorts& ports, bool may_add_port) {
  struct Sent {
    Letter* letter;
    std::string_view from;  // a C++ callback does not name its entity, so it could be any
  };
  const bool has_port = ports.any(work.shard->key(), work.cell->id());
  std::vector<Sent> seen;
  std::size_t left = kPerEntity;
  for (Letter& letter : work.mailbox) {
    if (letter.progress.admitted) continue;
    if (has_port && letter.is_timer_or_reminder() && ends_in_time(work, letter, ports))
      return &letter;
    if (left == 0 || !letter.is_from_entity()) continue;
    const std::string_view from = wire::parse_headers(letter.message().headers).from;
    seen.push_back({&letter, from});
    if (letter.traits.chained || (!has_port && !letter.is_background_ask())) continue;
    const auto own = std::ranges::find_if(
        seen, [from](const Sent& one) { return one.from.empty() || one.from == from; });
    Letter* const first = own->from.empty() ? seen.front().letter : own->letter;
    const bool would_be_cut =
        has_port && work.cell->phase() == core::Phase::active && !ends_in_time(work, *first, ports);
    if (!would_be_cut && (may_add_port || !first->may_keep_port())) return first;
    --left;
  }
  return nullptr;
}

Letter* next_timer(const Work& work, const KeptPorts& ports) {
  for (Letter& letter : work.mailbox) {
    if (letter.is_timer_or_reminder() && ends_in_time(work, letter, ports)) return &letter;
  }
  return nullptr;
}

bool serve_callbacks(EntityTable& table, EntityShard& shard, const KeptPorts& ports) {
  const std::vector<const Call*> awaited = ports.awaited_in(shard.key());
  if (awaited.empty()) return false;
  // Only the ports from before the drain may cause new ones, so that it ends.
  const bool may_add_port = std::ranges::any_of(
      awaited, [&](const Call* call) { return call->port.nested_since <= shard.draining_since; });
  for (const Cell::Owner& cell : shard.cells) {
    Work* const work = cell->work;
    if (work == nullptr || !work->turns.empty()) continue;
    for (std::size_t left = kPerEntity; left > 0; --left) {
      Letter* const next = next_for_ports(*work, ports, may_add_port);
      if (next == nullptr) break;
      next->progress.admitted = true;
      EntityTable::note(*work, *next);
      table.schedule(*work);
    }
  }
  return true;
}

void note_needed(EntityShard& shard, const Letter& ask) {
  constexpr std::size_t kCallsMax = 256;
  std::vector<std::uint64_t>& needed = shard.progress.needed_calls;
  const std::uint64_t call = hash_of_call(ask);
  if (needed.size() < kCallsMax && std::ranges::count(needed, call) == 0) needed.push_back(call);
}

void serve_needed(EntityTable& table, EntityShard& shard) {
  for (const auto& [id, hooks] : shard.progress.woken_by) {
    const Cell* const cell = shard.cells.find(id);
    Work* const work = cell == nullptr ? nullptr : cell->work;
    // Only probes can end a cycle of hooks.
    if (!hooks.empty() || work == nullptr || !work->turns.empty()) continue;
    for (Letter* const letter : up_to_needed_call(*work)) {
      letter->progress.admitted = true;
      EntityTable::note(*work, *letter);
      table.schedule(*work);
    }
  }
}

}  // namespace shardbus::runtime
