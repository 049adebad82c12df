#include "runtime/entity/inspection.hpp"

#include <set>

#include "runtime/shared/user_code.hpp"
#include "wire/headers.hpp"

namespace shardbus::runtime {
namespace {

// Whether it would not come again by itself.
bool is_sent_once(const Work& work, const Letter& letter) {
  if (letter.is_timer_or_reminder() || letter.traits.outbox) return false;
  // The read of a watch is made again by the node that its watcher goes to.
  return !work.lacks_host() || !wire::parse_headers(letter.message().headers).read;
}

bool is_plain_tell(const Letter& letter) {
  return letter.kept.asker() == kNoNode && !letter.is_timer_or_reminder();
}

template <class Matches>
bool runs_any(const Work& work, const Matches& matches) {
  return std::ranges::any_of(work.turns, [&matches](const std::shared_ptr<Turn>& turn) {
    return turn->letters.find(matches) != nullptr;
  });
}

std::uint64_t count_owed(Work& work, Time began, Time now, std::uint64_t limit) {
  std::uint64_t count = 0;
  const auto reaches_limit = [&](const Letter& letter) {
    if (!is_sent_once(work, letter)) return false;
    if (letter.kept.asker() == kNoNode || (letter.queued <= began && !letter.expired(now))) ++count;
    return count >= limit;
  };
  (void)work.mailbox.find(reaches_limit);
  for (const std::shared_ptr<Turn>& turn : work.turns) (void)turn->letters.find(reaches_limit);
  return count;
}

}  // namespace

std::uint64_t owed_messages(const EntityTable& table, Time began, Time now) {
  std::uint64_t count = 0;
  for (const std::unique_ptr<Work>& work : table.works())
    count += count_owed(*work, began, now, UINT64_MAX);
  return count;
}

bool owes_messages(const EntityTable& table, Time began, Time now, bool left) {
  const auto lacks_lease = [&table](EntityShard& shard) {
    return shard.pause == Pause::no_lease ||
           (shard.pause == Pause::no_store && table.durable()->obstacle(shard).leased_elsewhere);
  };
  return std::ranges::any_of(table.works(), [&](const std::unique_ptr<Work>& work) {
    return count_owed(*work, began, now, 1) > 0 && !work->lacks_host() &&
           !(left && lacks_lease(*work->shard));
  });
}

bool runs_unawaited_handler(const EntityTable& table) {
  const auto is_unawaited = [](const Letter& letter) {
    return letter.is_timer_or_reminder() || letter.traits.outbox;
  };
  return std::ranges::any_of(table.works(), [&is_unawaited](const std::unique_ptr<Work>& work) {
    return runs_any(*work, is_unawaited);
  });
}

Awaited awaited_in(const Work& work, Time now, Time until, bool with_client_asks) {
  const auto is_awaited = [&](const Letter& letter) {
    return letter.queued <= until && !letter.expired(now) && is_sent_once(work, letter) &&
           (with_client_asks || letter.kept.asker() == kNoNode || is_from_handler(letter));
  };
  return {work.mailbox.find(is_awaited) != nullptr, runs_any(work, is_awaited)};
}

bool is_from_handler(const Letter& letter) {
  return !letter.traits.outbox && (letter.message().flags & wire::kFlagFromEntity) != 0;
}

bool has_work_queued_by(const EntityTable& table, Time until, Time now) {
  return std::ranges::any_of(table.works(), [&](const std::unique_ptr<Work>& work) {
    const Awaited awaited = awaited_in(*work, now, until);
    return (awaited.queued || awaited.running) && !work->lacks_host();
  });
}

std::vector<UnservedShard> unserved_shards(const EntityTable& table, Time now, bool all_leave) {
  constexpr std::size_t kEntriesMax = 1024;
  std::set<UnservedShard> found;
  for (const std::unique_ptr<Work>& work : table.works()) {
    if (work->cell == nullptr || work->shard->pause != Pause::no_host) continue;
    const auto add = [&](NodeKey asker) {
      if (found.size() < kEntriesMax)
        found.insert({{work->shard->kind.info->name, work->shard->id}, asker});
    };
    if (all_leave) {
      if (awaited_in(*work, now).queued) add(kNoNode);
      continue;
    }
    for (const Letter& letter : work->mailbox) {
      if (letter.traits.chained && !letter.expired(now) && letter.kept.asker() != kNoNode)
        add(letter.kept.asker());
    }
  }
  return {found.begin(), found.end()};
}

Remains unreported_in(const EntityShard& shard) {
  Remains remains;
  for (const Cell::Owner& cell : shard.cells) {
    if (cell->work == nullptr) continue;
    if (cell->work->state.saved()) ++remains.states;
    if (shard.kind.durable != nullptr) continue;
    for (const Letter& letter : cell->work->mailbox) remains.tells += is_plain_tell(letter) ? 1 : 0;
  }
  return {remains.tells - std::min(remains.tells, shard.reported.tells),
          remains.states - std::min(remains.states, shard.reported.states)};
}

std::vector<ShardLoad> shard_loads(EntityTable& table, std::string_view only) {
  constexpr std::size_t kSample = 4;
  std::vector<ShardLoad> loads;
  for (const EntityShard* const shard : table.shards()) {
    const std::string& type = shard->kind.info->name;
    if (!shard->local() || shard->active == 0 || (!only.empty() && type != only)) continue;
    std::vector<Entity*> sample;
    for (const Cell::Owner& cell : shard->cells) {
      const bool idle = cell->work == nullptr || cell->work->turns.empty();
      if (idle && cell->entity != nullptr) sample.push_back(cell->entity.get());
      if (sample.size() == kSample) break;
    }
    std::uint64_t bytes = 0;
    for (Entity* const entity : sample) {
      std::string state;
      if (failure_of([&] { (void)entity->save(state); }).empty()) bytes += state.size();
    }
    loads.push_back({{type, shard->id},
                     shard->active,
                     sample.empty() ? 0 : bytes * shard->active / sample.size()});
  }
  return loads;
}

std::vector<TypeStats> stats_by_type(EntityTable& table) {
  std::vector<TypeStats> all;
  for (const EntityKind& kind : table.kinds()) {
    all.push_back(kind.totals);
    if (kind.info != nullptr) all.back().type = kind.info->name;
    for (const std::unique_ptr<EntityShard>& shard : kind.shards)
      all.back().messages += shard == nullptr ? 0 : shard->load.messages();
  }
  for (const EntityShard* const shard : table.shards()) {
    all[shard->kind.info->index].active += shard->active;
    all[shard->kind.info->index].running += shard->turns;
  }
  for (const std::unique_ptr<Work>& one : table.works()) {
    const Work& work = *one;
    if (work.cell == nullptr) continue;
    all[work.shard->kind.info->index].queued += work.mailbox.size();
    all[work.shard->kind.info->index].pipelined += work.pipelined();
  }
  std::erase_if(all, [](const TypeStats& stats) { return stats.type.empty(); });
  return all;
}

EntityActivity activity_of(EntityTable& table, const TypeInfo& type, std::string_view id) {
  if (type.index >= table.kinds().size()) return {};
  const auto& shards = table.kinds()[type.index].shards;
  const std::uint32_t shard = type.shard_of(id).value;
  const bool used = shard < shards.size() && shards[shard] != nullptr;
  const Cell* const cell = used ? shards[shard]->cells.find(id) : nullptr;
  if (cell == nullptr) return {};
  const Work* const work = cell->work;
  const bool active = cell->phase() != core::Phase::inactive;
  if (work == nullptr) return {active};
  return {active, work->mailbox.size() + work->pipelined(), work->turns.size() - work->pipelined()};
}

std::vector<std::string> active_ids(EntityTable& table, std::string_view type,
                                    std::optional<std::string_view> after, std::size_t limit) {
  std::set<std::string_view> page;
  for (const EntityShard* const shard : table.shards()) {
    if (limit == 0 || shard->kind.info->name != type) continue;
    for (const Cell::Owner& cell : shard->cells) {
      if (cell->phase() == core::Phase::inactive || (after && cell->id() <= *after)) continue;
      if (page.size() == limit && cell->id() > *page.rbegin()) continue;
      page.insert(cell->id());
      if (page.size() > limit) page.erase(std::prev(page.end()));
    }
  }
  return {page.begin(), page.end()};
}

}  // namespace shardbus::runtime
