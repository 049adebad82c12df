#include "store/sqlite/tables.hpp"

namespace shardbus::store::sqlite {
namespace {

// sql_rows.hpp describes the columns.
constexpr const char* kLoadSql = R"(
  SELECT state_revision, version, checksum, epoch, revision, state, 0, 0, 0, 0, 0
    FROM entities LEFT JOIN states USING (entity) WHERE type = ?1 AND id = ?2
  UNION ALL SELECT revision, version, checksum, epoch, time_ms, data, 0, 0, 0, 0, 1
    FROM events WHERE type = ?1 AND id = ?2 AND revision > coalesce((
      SELECT state_revision FROM entities JOIN states USING (entity)
      WHERE type = ?1 AND id = ?2), 0)
  UNION ALL SELECT sequence, created_ms, 0, 0, 0, payload, to_type, to_id, method, headers, 2
    FROM outbox WHERE type = ?1 AND id = ?2
  UNION ALL SELECT due_ms, period_ms, 0, 0, 0, payload, name, method, 0, 0, 3
    FROM reminders WHERE type = ?1 AND id = ?2
  UNION ALL SELECT 0, 0, 0, 0, 0, operation, 0, 0, 0, 0, 4
    FROM (SELECT operation FROM operations WHERE type = ?1 AND id = ?2 LIMIT ?3))";
constexpr const char* kLoadViewSql = R"(
  UNION ALL SELECT 0, 0, 0, 0, 0, document, 0, 0, 0, 0, 5
    FROM view_rows WHERE type = ?1 AND id = ?2)";

constexpr const char* kGrantSql = R"(
  INSERT INTO leases VALUES (?1, ?2, 1, ?3, ?4, ?5, ?6, 1) ON CONFLICT (type, shard) DO UPDATE
  SET epoch = epoch + 1, owner = ?3, owner_name = ?4, incarnation = ?5, pinned = ?6, held = 1
  WHERE NOT held OR owner = ?3 OR (owner = ?7 AND NOT pinned))";

// `shared`: the type, id, epoch and time. A statement with many rows opens its table and index
// once. A failure ends the transaction anyway, so OR FAIL only saves the statement's own journal.
void insert_events(Connection& db, SqlValues shared, std::span<const Event> events) {
  constexpr std::size_t kRows = 16;
  static constexpr const char* kOneSql =
      "INSERT OR FAIL INTO events (type, id, epoch, time_ms, revision, version, checksum, data) "
      "VALUES (?1, ?2, ?3, ?4, ?, ?, ?, ?)";
  static constexpr auto kManySql = [] {
    std::array<char, 1024> sql{};
    char* end = std::ranges::copy(std::string_view(kOneSql), sql.data()).out;
    for (std::size_t row = 1; row < kRows; ++row)
      end = std::ranges::copy(std::string_view(", (?1, ?2, ?3, ?4, ?, ?, ?, ?)"), end).out;
    return sql;
  }();
  std::vector<SqlValue> values;
  while (!events.empty()) {
    const std::size_t rows = events.size() >= kRows ? kRows : 1;
    values.reserve(shared.size() + 4 * rows);
    values.assign(shared);
    for (const Event& event : events.first(rows))
      values.insert(values.end(), {event.revision, event.version, checksum_of(event), event.data});
    db.query_with(rows == 1 ? kOneSql : kManySql.data(), values).next();
    events = events.subspan(rows);
  }
}

}  // namespace

Tables::Type& Tables::type(const std::string& name) {
  if (const auto known = types_.find(name); known != types_.end()) return known->second;
  Rows row = db_.query(
      "SELECT type, layout FROM types WHERE cluster = CAST(? AS TEXT) AND name = CAST(? AS TEXT)",
      {options_.cluster, name});
  return types_[name] = row.next() ? Type{row.i64(0), row.bytes(1)} : Type{};
}

Tables::Type& Tables::ensure_type(const std::string& name) {
  Type& found = type(name);
  if (found.number != 0) return found;
  db_.run("INSERT INTO types VALUES (NULL, CAST(? AS TEXT), CAST(? AS TEXT), x'')",
          {options_.cluster, name});
  found.number = sqlite3_last_insert_rowid(db_.handle());
  return found;
}

Lease Tables::acquire(const Owner& owner, const LeaseRequest& request) {
  Type& of = ensure_type(request.type);
  if (!std::exchange(of.layout_decided, true) && of.layout != request.layout &&
      db_.number("SELECT 1 FROM leases WHERE type = ? AND held", {of.number}) == 0) {
    of.layout = request.layout;
    db_.run("UPDATE types SET layout = ? WHERE type = ?", {of.layout, of.number});
  }
  Partition newer =
      partition(request.type, request.layout, root_of(request.shard), request.map_version);
  const bool granted =
      of.layout == request.layout && newer.version == 0 &&
      db_.run(kGrantSql, {of.number, request.shard, owner.key, owner.name, owner.incarnation,
                          request.pinned, request.displace}) > 0;
  Rows row = db_.query(
      "SELECT epoch, owner, owner_name, incarnation, ? FROM leases WHERE type = ? AND shard = ?",
      {of.layout, of.number, request.shard});
  Lease lease = row.next() ? read_lease(row) : Lease{.layout = of.layout};
  lease.granted = granted;
  lease.partition = std::move(newer);
  return lease;
}

Partition Tables::partition(const std::string& name, const std::string& layout, std::uint32_t root,
                            std::uint64_t known) {
  Rows row = db_.query(
      "SELECT version, map FROM partitions WHERE (type, layout, root) = (?, ?, ?) AND version > ?",
      {type(name).number, layout, root, sql_bound(known)});
  return row.next() ? Partition{name, layout, root, row.u64(0), row.bytes(1)} : Partition{};
}

Outcome Tables::repartition(const Partition& next, const std::vector<std::uint32_t>& shards) {
  const std::int64_t of = ensure_type(next.type).number;
  if (const auto outcome = settled_by(partition(next.type, next.layout, next.root, 0), next)) {
    return *outcome;
  }
  for (const std::uint32_t shard : shards) {
    if (db_.number("SELECT held FROM leases WHERE type = ? AND shard = ?", {of, shard}) != 0) {
      return Outcome::stale;
    }
  }
  db_.run("REPLACE INTO partitions VALUES (?, ?, ?, ?, ?)",
          {of, next.layout, next.root, next.version, next.map});
  return Outcome::committed;
}

Outcome Tables::check(const Fence& fence) {
  const auto held = db_.number(
      "SELECT held FROM leases WHERE type = ? AND shard = ? AND epoch = ? AND ? IN (0, owner)",
      {type(fence.type).number, fence.shard, fence.epoch, fence.owner});
  return held != 0 ? Outcome::committed : Outcome::stale;
}

std::vector<Outcome> Tables::apply(const Commit& commit) {
  bool overtaken = false;
  if (Rows last = db_.query("SELECT number, outcomes FROM writers WHERE cluster = ? AND writer = ?",
                            {options_.cluster, commit.writer});
      last.next()) {
    if (last.u64(0) == commit.number) return read_outcomes(last.view(1), commit.shards.size());
    overtaken = last.u64(0) > commit.number;
  }
  std::string outcomes;
  for (const ShardCommit& shard : commit.shards) {
    outcomes +=
        static_cast<char>(overtaken && has_changes(shard) ? Outcome::stale : apply_shard(shard));
  }
  if (!overtaken) {
    db_.run(
        "INSERT INTO writers VALUES (?1, ?2, ?3, ?4, ?5) ON CONFLICT (cluster, writer) "
        "DO UPDATE SET number = ?3, time_ms = ?4, outcomes = ?5",
        {options_.cluster, commit.writer, commit.number, now_ms_, outcomes});
  }
  return read_outcomes(outcomes, commit.shards.size());
}

Outcome Tables::apply_shard(const ShardCommit& shard) {
  const Fence& fence = shard.fence;
  if (check(fence) == Outcome::stale) return Outcome::stale;
  const std::int64_t of = type(fence.type).number;
  std::vector<std::int64_t> rows;
  for (const EntityWrite& write : shard.writes) {
    Rows row = db_.query("SELECT entity, revision FROM entities WHERE type = ? AND id = ?",
                         {of, write.id});
    const bool stored = row.next();
    if ((stored ? row.u64(1) : 0) != write.expected_revision) return Outcome::conflict;
    rows.push_back(stored ? row.i64(0) : 0);
  }
  for (std::size_t i = 0; i < rows.size(); ++i) {
    write_entity(fence, shard.writes[i], rows[i]);
    write_messages(fence, shard.writes[i]);
    if (const auto& view = shard.writes[i].view) write_view(of, shard.writes[i].id, *view);
  }
  if (shard.release) {
    db_.run("UPDATE leases SET held = 0 WHERE type = ? AND shard = ?", {of, fence.shard});
  }
  return Outcome::committed;
}

void Tables::write_entity(const Fence& fence, const EntityWrite& write, std::int64_t row) {
  const std::int64_t of = type(fence.type).number;
  const bool revised = write.revision != write.expected_revision;
  if (row == 0 && (revised || write.state)) {
    db_.run("INSERT INTO entities VALUES (NULL, ?, ?, ?, ?)",
            {of, write.id, write.revision, revised ? fence.epoch : 0});
    row = sqlite3_last_insert_rowid(db_.handle());
  } else if (revised) {
    db_.run("UPDATE entities SET revision = ?, epoch = ? WHERE entity = ?",
            {write.revision, fence.epoch, row});
  }
  if (const auto& state = write.state) {
    db_.run("REPLACE INTO states VALUES (?, ?, ?, ?, ?)",
            {row, state->revision, state->version, checksum_of(*state), sql_data(*state)});
  }
  if (write.remove_events_to > 0) {
    db_.run("DELETE FROM events WHERE type = ? AND id = ? AND revision <= ?",
            {of, write.id, sql_bound(write.remove_events_to)});
  }
  insert_events(db_, {of, write.id, fence.epoch, now_ms_}, write.events);
  for (const Operation& operation : write.operations) {
    db_.run("REPLACE INTO operations VALUES (?, ?, ?, ?, ?, ?, ?)",
            {of, write.id, operation.id,
             now_ms_ + retention_of(operation, options_.operation_retention), operation.fingerprint,
             operation.code, operation.reply});
  }
}

void Tables::write_messages(const Fence& fence, const EntityWrite& write) {
  const Type& of = type(fence.type);
  for (const std::uint64_t sequence : write.remove_outbox) {
    db_.run("DELETE FROM outbox WHERE type = ? AND id = ? AND sequence = ?",
            {of.number, write.id, sequence});
  }
  for (const OutboxMessage& message : write.outbox) {
    db_.run("REPLACE INTO outbox VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
            {of.number, write.id, message.sequence, fence.shard, of.layout, message.created_ms,
             message.type, message.id, message.method, message.headers, message.payload});
  }
  for (const std::string& name : write.remove_reminders) {
    db_.run("DELETE FROM reminders WHERE type = ? AND id = ? AND name = ?",
            {of.number, write.id, name});
  }
  for (const Reminder& reminder : write.reminders) {
    db_.run("REPLACE INTO reminders VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)",
            {of.number, write.id, reminder.name, fence.shard, of.layout, reminder.due_ms,
             reminder.period_ms, reminder.method, reminder.payload});
  }
  for (const DeadLetter& letter : write.dead_letters) {
    const OutboxMessage& message = letter.message;
    db_.run("INSERT INTO dead_letters VALUES (NULL, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
            {of.number, write.id, now_ms_, letter.code, letter.text, message.sequence,
             message.created_ms, message.type, message.id, message.method, message.headers,
             message.payload});
  }
}

void Tables::write_view(std::int64_t of, const std::string& id, const std::string& view) {
  const KeyedView keyed(view);
  const SqlValue json = sql_bytes(keyed.json());
  if (view.empty()) {
    db_.run("DELETE FROM view_rows WHERE type = ? AND id = ?", {of, id});
  } else if (db_.run("UPDATE view_rows SET document = ? WHERE type = ? AND id = ?",
                     {json, of, id}) == 0) {
    db_.run("INSERT INTO view_rows VALUES (?, ?, ?)", {of, id, json});
  }
  entries_.try_emplace(of, db_, of).first->second.follow(id, keyed);
}

StoredEntity Tables::load(const EntityKey& key, bool with_view, std::size_t& bytes) {
  static const std::string kWithView = std::string(kLoadSql) + kLoadViewSql;
  StoredEntity entity;
  try {
    Rows rows = db_.query(with_view ? kWithView.c_str() : kLoadSql,
                          {type(key.type).number, key.id, kLoadedOperationsMax});
    while (rows.next()) bytes += add_entity_part(entity, rows);
  } catch (const ResultError& error) {
    // A damaged page must not fail the other entities of the batch.
    if (error.status().code() != Errc::store_corrupt) throw;
    entity.fault = error.status();
  }
  finish_entity(entity);
  return entity;
}

}  // namespace shardbus::store::sqlite
