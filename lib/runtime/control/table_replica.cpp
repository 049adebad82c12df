#include "runtime/control/table_replica.hpp"

#include <utility>

#include "base/model/table.hpp"

namespace shardbus::control {

TableReplica::TableReplica(ControlContext& context, Outbox& outbox, Directory& directory,
                           const Roster& roster, Liveness& liveness, Leadership& leadership)
    : context_(context),
      outbox_(outbox),
      directory_(directory),
      roster_(roster),
      liveness_(liveness),
      leadership_(leadership) {}

// A table may have megabytes, and many deltas can come in one batch.
std::uint64_t TableReplica::hash() const {
  if (!table_hash_) table_hash_ = table_hash(table_);
  return *table_hash_;
}

std::uint64_t TableReplica::shards_of(NodeKey node) const {
  const auto load = loads_.find(node);
  return load == loads_.end() ? 0 : load->second;
}

void TableReplica::compare(const Digest& digest) {
  const bool differs = digest.table == table_.version && digest.from.key == digest.table.claimant &&
                       digest.table_hash != hash();
  if (digest.table > table_.version) pull(digest.from.key, table_.version);
  if (differs) pull(digest.from.key, TableVersion{});
}

void TableReplica::publish(TableDelta delta, const AllocationTable& table) {
  note_delta(delta);
  table_ = table;
  table_hash_.reset();
  outbox_.add(PublishDelta{std::move(delta)});
}

void TableReplica::flush() {
  if (table_told_ == table_.version) return;
  table_told_ = table_.version;
  count_loads();
  outbox_.add(TableChanged{table_});
}

void TableReplica::on_delta(NodeKey from, const TableDelta& delta) {
  if (!takes_part(roster_.set(), from)) {
    ++context_.ignored.unknown_sender;
  } else if (delta.to <= table_.version) {
    ++context_.ignored.old_table;
  } else if (delta.from == table_.version) {
    leadership_.see_table(delta.to);
    note_delta(delta);
    shardbus::apply(table_, delta);
    table_hash_.reset();
  } else {
    pull(from, table_.version);
  }
}

void TableReplica::adopt(NodeKey from, const AllocationTable& table) {
  const bool mends = table.version == table_.version && from == table.version.claimant;
  if (!takes_part(roster_.set(), from)) {
    ++context_.ignored.unknown_sender;
  } else if (table.version > table_.version || mends) {
    leadership_.see_table(table.version);
    note_table(table);
    table_ = table;
    table_hash_.reset();
    context_.rare.hit_if(mends, Mark::table_mended);
    if (mends) table_told_ = TableVersion{};
  } else {
    ++context_.ignored.old_table;
  }
  // Only unanswered pulls are rate-limited. Versions that were announced while this one was open
  // would otherwise wait for the next periodic digest.
  pull_at_ = {};
  for (const auto& [key, peer] : directory_.digests()) {
    if (peer.table > table_.version && takes_part(roster_.set(), key)) pull(key, table_.version);
  }
}

void TableReplica::on_pull(NodeKey from, const TablePull& request) {
  if (request.have < table_.version) directory_.send(from, TablePart{table_});
}

void TableReplica::pull(NodeKey from, const TableVersion& have) {
  if (context_.now < pull_at_ || contains(liveness_.dead(), from)) return;
  pull_at_ = context_.now + context_.config.pull_interval;
  directory_.send(from, TablePull{have});
}

void TableReplica::note_change(Change change) {
  if (history_.size() == kChangesKept) history_.pop_front();
  history_.push_back(std::move(change));
}

// Called before the delta is applied, while the table still has the former owners.
void TableReplica::note_delta(const TableDelta& delta) {
  std::uint64_t lost = 0;
  for (const TableChange& change : delta.changes) {
    const TableEntry* before = find_entry(table_, change.shard);
    const bool taken =
        before != nullptr && before->owner == context_.self && change.entry.owner != context_.self;
    lost += taken && change.cause == Cause::lost ? 1 : 0;
    note_change({context_.now, delta.to, change.shard, before == nullptr ? kNoNode : before->owner,
                 change.entry, true, change.cause, change.actor});
  }
  liveness_.report_overlap(lost, "the others held this node for gone");
}

void TableReplica::note_table(const AllocationTable& table) {
  for (const TypeTable& type : table.types) {
    for (std::uint32_t i = 0; i < type.entries.size(); ++i) {
      const ShardName shard{type.name, ShardId{i}};
      const TableEntry* before = find_entry(table_, shard);
      if (before != nullptr ? *before == type.entries[i] : type.entries[i] == TableEntry{})
        continue;
      note_change({context_.now,
                   table.version,
                   shard,
                   before == nullptr ? kNoNode : before->owner,
                   type.entries[i],
                   false,
                   Cause::placed,
                   {}});
    }
  }
}

void TableReplica::count_loads() {
  loads_.clear();
  for (const TypeTable& type : table_.types) {
    for (const TableEntry& entry : type.entries) ++loads_[entry.owner];
  }
}

}  // namespace shardbus::control
