#include "store/memory_database.hpp"

namespace shardbus::store {
namespace {

std::uint64_t valid_leases(const MemoryType& type, std::int64_t now) {
  std::uint64_t count = 0;
  for (const auto& [shard, lease] : type.leases) count += lease.expires_ms > now ? 1 : 0;
  return count;
}

}  // namespace

const MemoryType& MemoryDatabase::type_of(const std::string& name) const {
  static const MemoryType kNone;
  const auto found = types_.find(name);
  return found == types_.end() ? kNone : found->second;
}

const MemoryEntity& MemoryDatabase::entity_of(const std::string& type,
                                              const std::string& id) const {
  static const MemoryEntity kNone;
  const auto& entities = type_of(type).entities;
  const auto found = entities.find(id);
  return found == entities.end() ? kNone : found->second;
}

bool MemoryDatabase::holds(const Fence& fence) const {
  const auto& leases = type_of(fence.type).leases;
  const auto found = leases.find(fence.shard);
  return found != leases.end() && found->second.epoch == fence.epoch &&
         found->second.expires_ms > clock_() &&
         (fence.owner == 0 || fence.owner == found->second.holder.key) &&
         (fence.timeline == 0 || fence.timeline == timeline_);
}

std::function<void()> MemoryDatabase::detach_standby() {
  return [this, copy = std::tuple(types_, writers_, expiries_, dead_letters_, epoch_floor_)] {
    std::tie(types_, writers_, expiries_, dead_letters_, epoch_floor_) = copy;
    ++timeline_;
  };
}

Store::Timed<Lease> MemoryDatabase::acquire(const Owner& owner, milliseconds duration,
                                            const std::vector<LeaseRequest>& requests) {
  Store::Timed<Lease> leases{{}, clock_()};
  std::set<std::string> seen;
  for (const LeaseRequest& request : requests) {
    MemoryType& type = types_[request.type];
    if (seen.insert(request.type).second && type.layout != request.layout &&
        valid_leases(type, leases.now_ms) == 0) {
      type.layout = request.layout;
    }
    MemoryLease& lease = type.leases[request.shard];
    const auto stored = type.partitions.find({request.layout, root_of(request.shard)});
    const bool outdated =
        stored != type.partitions.end() && stored->second.version > request.map_version;
    const bool granted = type.layout == request.layout && !outdated &&
                         (lease.expires_ms <= leases.now_ms || lease.holder.key == owner.key ||
                          (lease.holder.key == request.displace && !lease.pinned));
    const std::uint64_t next = std::max({lease.epoch, epoch_floor_, (timeline_ - 1) << 32U}) + 1;
    if (granted) lease = {owner, next, leases.now_ms + duration.count(), request.pinned};
    leases.results.push_back({granted, lease.epoch, lease.holder, type.layout, {}, timeline_});
    if (outdated) leases.results.back().partition = stored->second;
  }
  return leases;
}

std::uint64_t MemoryDatabase::raise_epoch_floor(const std::string& name, std::uint64_t at_least) {
  for (const auto& [shard, lease] : type_of(name).leases)
    at_least = std::max(at_least, lease.epoch);
  epoch_floor_ = std::max(epoch_floor_, at_least);
  return at_least;
}

Outcome MemoryDatabase::repartition(const Partition& next,
                                    const std::vector<std::uint32_t>& shards) {
  MemoryType& type = types_[next.type];
  const Partition stored = family_partitions({{next.type, next.layout, next.root}}).front();
  if (const auto outcome = settled_by(stored, next)) return *outcome;
  std::vector<MemoryLease*> expired;
  for (const std::uint32_t shard : shards) {
    const auto lease = type.leases.find(shard);
    if (lease == type.leases.end()) continue;
    if (lease->second.expires_ms > clock_()) return Outcome::stale;
    expired.push_back(&lease->second);
  }
  for (MemoryLease* lease : expired) lease->expires_ms = 0;  // even if the clock is set back
  type.partitions[{next.layout, next.root}] = next;
  return Outcome::committed;
}

Outcome MemoryDatabase::replace_partition(const Partition& old, const Partition& next,
                                          const std::vector<std::uint32_t>& shards) {
  const Partition stored = family_partitions({{next.type, next.layout, next.root}}).front();
  const std::optional<Outcome> outcome = settled_by(stored, old, next);
  return outcome ? *outcome : repartition(next, shards);
}

std::vector<Partition> MemoryDatabase::family_partitions(const std::vector<Family>& families) {
  std::vector<Partition> maps(families.size());
  for (std::size_t i = 0; i < families.size(); ++i) {
    const auto type = types_.find(families[i].type);
    if (type == types_.end()) continue;
    const auto stored = type->second.partitions.find({families[i].layout, families[i].root});
    if (stored != type->second.partitions.end()) maps[i] = stored->second;
  }
  return maps;
}

Partition MemoryDatabase::newest_partition(const std::string& name, const std::string& layout) {
  for (Partition& newest : partitions()) {
    if (newest.type == name && newest.layout == layout) return std::move(newest);
  }
  return {};
}

std::vector<Partition> MemoryDatabase::partitions() const {
  std::vector<Partition> all;
  for (const auto& [name, type] : types_) {
    for (const auto& [key, one] : type.partitions) {
      if (all.empty() || all.back().type != name || all.back().layout != one.layout) {
        all.push_back(one);
      } else if (all.back().version < one.version) {
        all.back() = one;
      }
    }
  }
  return all;
}

Store::Timed<Outcome> MemoryDatabase::renew(milliseconds duration,
                                            const std::vector<Fence>& fences) {
  Store::Timed<Outcome> outcomes{{}, clock_()};
  for (const Fence& fence : fences) {
    const bool valid = holds(fence);
    outcomes.results.push_back(valid ? Outcome::committed : Outcome::stale);
    if (!valid) continue;
    std::int64_t& expires = types_[fence.type].leases[fence.shard].expires_ms;
    expires = std::max(expires, outcomes.now_ms + duration.count());
  }
  prune();
  return outcomes;
}

std::vector<Outcome> MemoryDatabase::commit(const Commit& commit) {
  prune();
  LastCommit& last = writers_[commit.writer];
  const bool changes = has_changes(commit);
  if (changes && commit.number == last.number) return last.outcomes;
  const bool overtaken = commit.number < last.number;
  const std::int64_t now = clock_();
  std::vector<Outcome> outcomes;
  outcomes.reserve(commit.shards.size());
  for (const ShardCommit& shard : commit.shards) {
    outcomes.push_back(overtaken && has_changes(shard) ? Outcome::stale : commit_shard(shard, now));
  }
  if (changes && !overtaken) last = {commit.number, now, outcomes};
  return outcomes;
}

std::int64_t MemoryDatabase::commit_time(const Commit& commit,
                                         const std::vector<Outcome>& /*outcomes*/,
                                         TimeWanted /*wanted*/) {
  const LastCommit& last = writers_[commit.writer];
  return last.number == commit.number ? last.time_ms : 0;
}

Outcome MemoryDatabase::commit_shard(const ShardCommit& shard, std::int64_t now) {
  const Fence& fence = shard.fence;
  if (!holds(fence)) return Outcome::stale;
  for (const EntityWrite& write : shard.writes) {
    if (entity_of(fence.type, write.id).revision != write.expected_revision) {
      return Outcome::conflict;
    }
  }
  for (const EntityWrite& write : shard.writes) apply(fence, write, now);
  if (shard.release) types_[fence.type].leases[fence.shard].expires_ms = 0;
  return Outcome::committed;
}

void MemoryDatabase::apply(const Fence& fence, const EntityWrite& write, std::int64_t now) {
  MemoryType& type = types_[fence.type];
  MemoryEntity& entity = type.entities[write.id];
  if (entity.revision != write.revision) entity.epoch = fence.epoch;
  entity.revision = write.revision;
  if (write.state) entity.state = *write.state;
  if (write.view) entity.view = KeyedView(*write.view).json();
  entity.events.erase(entity.events.begin(), entity.events.upper_bound(write.remove_events_to));
  for (const Event& event : write.events) {
    entity.events[event.revision] = {event.revision, event.version, event.data, fence.epoch, now};
  }
  for (const Operation& operation : write.operations) {
    const std::int64_t expires = now + retention_of(operation, retention_);
    entity.operations[operation.id] = {operation, expires};
    expiries_.emplace_hint(expiries_.end(), expires,
                           OperationKey{{fence.type, write.id}, operation.id});
  }
  for (const std::uint64_t sequence : write.remove_outbox) entity.outbox.erase(sequence);
  for (const OutboxMessage& message : write.outbox) {
    entity.outbox[message.sequence] = {message, fence.shard, type.layout};
  }
  for (const std::string& name : write.remove_reminders) entity.reminders.erase(name);
  for (const Reminder& reminder : write.reminders) {
    entity.reminders[reminder.name] = {reminder, fence.shard, type.layout};
  }
  for (const DeadLetter& letter : write.dead_letters) {
    dead_letters_.push_back(
        {letter.message, letter.code, letter.text, ++last_dead_letter_, fence.type, write.id, now});
  }
  if (entity.outbox.empty() && entity.reminders.empty()) {
    type.scheduled.erase(write.id);
  } else {
    type.scheduled.insert(write.id);
  }
}

std::vector<StoredEntity> MemoryDatabase::load(const std::vector<EntityKey>& keys) {
  std::vector<StoredEntity> loaded;
  for (const EntityKey& key : keys) {
    const MemoryEntity& entity = entity_of(key.type, key.id);
    StoredEntity& stored = loaded.emplace_back();
    stored.revision = entity.revision;
    stored.epoch = entity.epoch;
    stored.state = entity.state;
    stored.view = entity.view;
    stored.events = events(key, entity.state.revision, UINT32_MAX);
    for (const auto& [sequence, message] : entity.outbox) stored.outbox.push_back(message.row);
    for (const auto& [name, reminder] : entity.reminders) stored.reminders.push_back(reminder.row);
    for (const auto& [id, operation] : entity.operations) {
      if (stored.operations.size() == kLoadedOperationsMax) break;
      stored.operations.push_back(id);
    }
  }
  return loaded;
}

std::vector<std::optional<Operation>> MemoryDatabase::find_operations(
    const std::vector<OperationKey>& keys) {
  std::vector<std::optional<Operation>> results(keys.size());
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const auto& operations = entity_of(keys[i].entity.type, keys[i].entity.id).operations;
    const auto found = operations.find(keys[i].id);
    if (found != operations.end()) results[i] = found->second.row;
  }
  return results;
}

std::vector<std::string> MemoryDatabase::find_due(const DueQuery& query) {
  const MemoryType& type = type_of(query.type);
  const std::set<std::uint32_t> roots = roots_of(query.shards);
  const auto wanted = [&](const auto& entry) {
    return entry.second.layout != type.layout || roots.contains(root_of(entry.second.shard));
  };
  const auto due = [&](const auto& entry) {
    return entry.second.row.due_ms <= query.until_ms && wanted(entry);
  };
  std::vector<std::string> ids;
  auto id = query.after ? type.scheduled.upper_bound(*query.after) : type.scheduled.begin();
  for (; id != type.scheduled.end() && ids.size() < query.limit; ++id) {
    const MemoryEntity& entity = entity_of(query.type, *id);
    if (std::any_of(entity.outbox.begin(), entity.outbox.end(), wanted) ||
        std::any_of(entity.reminders.begin(), entity.reminders.end(), due)) {
      ids.push_back(*id);
    }
  }
  return ids;
}

std::vector<Event> MemoryDatabase::events(const EntityKey& key, std::uint64_t after_revision,
                                          std::uint32_t limit) {
  const auto& all = entity_of(key.type, key.id).events;
  std::vector<Event> page;
  for (auto at = all.upper_bound(after_revision); at != all.end() && page.size() < limit; ++at) {
    page.push_back(at->second);
  }
  return page;
}

std::vector<BacklogRow> MemoryDatabase::backlog(const BacklogQuery& query) {
  std::vector<BacklogRow> page;
  if (query.every_entity) {
    const auto& all = type_of(query.type).entities;
    for (auto at = all.lower_bound(query.from_id); at != all.end() && page.size() < query.limit;
         ++at) {
      if (at->second.revision > 0) page.push_back({0, at->first, {}, {}});
    }
    return page;
  }
  for (const std::string& id : type_of(query.type).scheduled) {
    const MemoryEntity& entity = entity_of(query.type, id);
    for (const auto& [name, placed] : entity.reminders) {
      const Reminder& row = placed.row;
      if (query.from_name) {
        if (std::tie(id, name) >= std::tie(query.from_id, *query.from_name))
          page.push_back(
              {query.from_due, id, name, row.due_ms == query.from_due ? row.payload : ""});
      } else if (row.due_ms <= query.to_due &&
                 std::tie(row.due_ms, id) >= std::tie(query.from_due, query.from_id)) {
        page.push_back(
            {row.due_ms, id, {}, row.payload, query.with_revisions ? entity.revision : 0});
      }
    }
  }
  std::ranges::sort(page);
  page.resize(std::min<std::size_t>(page.size(), query.limit));
  return page;
}

std::vector<JournalSlice> MemoryDatabase::journals(const std::vector<JournalRange>& ranges) {
  std::vector<JournalSlice> slices;
  slices.reserve(ranges.size());
  for (const JournalRange& range : ranges) slices.push_back(journal(range));
  return slices;
}

JournalSlice MemoryDatabase::journal(const JournalRange& range) const {
  const MemoryEntity& entity = entity_of(range.entity.type, range.entity.id);
  JournalSlice slice{entity.revision, entity.state.data != nullptr};
  if (range.with_anchor) {
    const auto row = entity.reminders.find(std::string(kAnchorName));
    if (row != entity.reminders.end()) slice.anchor = row->second.row.payload;
  }
  if (range.lowest > range.highest) return slice;
  auto low = entity.events.lower_bound(range.lowest);
  auto high = entity.events.upper_bound(range.highest);
  for (std::size_t bytes = 0; low != high && range.takes_more(slice.events.size(), bytes);)
    bytes += slice.events.emplace_back((range.backwards ? --high : low++)->second).data.size();
  if (!range.needs_entity(slice.events))
    return {.events = std::move(slice.events), .anchor = slice.anchor};
  return slice;
}

std::vector<DeadLetter> MemoryDatabase::dead_letters(std::uint64_t after_number,
                                                     std::uint32_t limit) {
  std::vector<DeadLetter> page;
  for (const DeadLetter& letter : dead_letters_) {
    if (page.size() == limit) break;
    if (letter.number > after_number) page.push_back(letter);
  }
  return page;
}

std::uint64_t MemoryDatabase::remove_dead_letters(std::uint64_t to_number) {
  return std::erase_if(dead_letters_,
                       [=](const DeadLetter& letter) { return letter.number <= to_number; });
}

std::uint64_t MemoryDatabase::remove_listed_dead_letters(
    const std::vector<std::uint64_t>& numbers) {
  const std::set<std::uint64_t> listed(numbers.begin(), numbers.end());
  return std::erase_if(dead_letters_,
                       [&](const DeadLetter& letter) { return listed.contains(letter.number); });
}

Scrubbed MemoryDatabase::scrub(const Scrub& what) {
  const EntityKey& key = what.entity;
  Scrubbed done;
  done.dead_letters = std::erase_if(dead_letters_, [&key](const DeadLetter& one) {
    return (one.sender_type == key.type && one.sender_id == key.id) ||
           (one.message.type == key.type && one.message.id == key.id);
  });
  const auto type = types_.find(key.type);
  if (type == types_.end() || !type->second.entities.contains(key.id)) return done;
  for (auto& [id, operation] : type->second.entities.at(key.id).operations) {
    if (std::exchange(operation.row.reply, kReplyPurged) != kReplyPurged) ++done.replies;
    operation.row.code = Errc::reply_evicted;
  }
  return done;
}

std::vector<TypeSummary> MemoryDatabase::summarize() {
  std::vector<TypeSummary> summaries;
  for (const auto& [name, type] : types_) {
    TypeSummary& summary = summaries.emplace_back();
    summary.type = name;
    for (const auto& [id, entity] : type.entities) {
      if (entity.state.data || !entity.events.empty()) ++summary.entities;
      summary.events += entity.events.size();
      summary.operations += entity.operations.size();
      summary.outbox += entity.outbox.size();
      for (const auto& one : entity.reminders)
        summary.reminders += is_position_row(one.second.row) ? 0U : 1U;
    }
    for (const DeadLetter& letter : dead_letters_) {
      if (letter.sender_type == name) ++summary.dead_letters;
    }
    for (const auto& [shard, ids] : type.remembered) summary.remembered += ids.size();
    summary.leases = valid_leases(type, clock_());
    for (const auto& [shard, lease] : type.leases) {
      summary.highest_epoch = std::max(summary.highest_epoch, lease.epoch);
    }
  }
  return summaries;
}

ScanPage MemoryDatabase::scan(const Scan& range) {
  const auto& entities = type_of(range.type).entities;
  ScanCollector page(range);
  for (auto at = entities.lower_bound(range.from); at != entities.end(); ++at) {
    const auto& [id, entity] = *at;
    const bool has_events = entity.events.upper_bound(entity.state.revision) != entity.events.end();
    const bool room = range.views ? page.add(id, entity.view, !entity.view.empty())
                                  : page.add(id, {}, entity.state.data || has_events);
    if (!room) break;
  }
  return page.take();
}

std::vector<RememberedId> MemoryDatabase::remembered(const std::string& type, std::uint32_t shard,
                                                     std::uint32_t shard_count) {
  std::vector<RememberedId> found;
  for (const auto& [stored, ids] : type_of(type).remembered) {
    if (stored % shard_count != shard) continue;
    for (const std::string& id : ids) found.push_back({stored, id});
  }
  return found;
}

void MemoryDatabase::remember(const std::vector<RememberChange>& changes) {
  for (const RememberChange& change : changes) {
    auto& ids = types_[change.type].remembered[change.shard];
    if (change.remembered) {
      ids.insert(change.id);
    } else {
      ids.erase(change.id);
    }
  }
}

bool MemoryDatabase::prune() {
  const std::int64_t now = clock_();
  for (; !expiries_.empty() && expiries_.begin()->first < now; expiries_.erase(expiries_.begin())) {
    const OperationKey& key = expiries_.begin()->second;
    auto& operations = types_[key.entity.type].entities[key.entity.id].operations;
    const auto found = operations.find(key.id);
    if (found != operations.end() && found->second.expires_ms < now) operations.erase(found);
  }
  return false;
}

}  // namespace shardbus::store
