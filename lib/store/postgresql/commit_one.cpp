#include "store/postgresql/commit_one.hpp"

namespace shardbus::store::postgresql {
namespace {

constexpr const char* kCommitOneSql =
    "CALL shardbus.commit_one($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, "
    "$16, $17, $18, $19, $20, $21, NULL)";
constexpr const char* kKeyedCommitOneSql =
    "CALL shardbus.commit_one($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, "
    "$16, $17, $18, $19, $20, $21, $22, $23, NULL)";

bool is_one_record(const EntityWrite& write) {
  if (write.expected_revision == 0 || write.revision == write.expected_revision ||
      write.remove_events_to > 0 || write.operations.size() > 1 || !write.remove_outbox.empty() ||
      !write.outbox.empty() || !write.remove_reminders.empty() || !write.reminders.empty() ||
      !write.dead_letters.empty()) {
    return false;
  }
  if (write.state) return write.events.empty() && write.state->revision == write.revision;
  return write.events.size() == 1 && write.events[0].revision == write.revision;
}

}  // namespace

bool try_commit_one(Connection& connection, const RowTypes& types, const DriverOptions& options,
                    std::int64_t type, const Commit& commit) {
  const ShardCommit& shard = commit.shards[0];
  if (shard.release || shard.writes.size() != 1 || !is_one_record(shard.writes[0])) return false;
  const EntityWrite& write = shard.writes[0];
  const State* state = write.state ? &*write.state : nullptr;
  const SqlValue version = state ? state->version : write.events[0].version;
  const SqlValue checksum = state ? checksum_of(*state) : checksum_of(write.events[0]);
  const SqlValue state_data = state ? sql_data(*state) : SqlValue();
  const SqlValue event_data = state ? SqlValue() : write.events[0].data;
  const Operation none{};
  const Operation& operation = write.operations.empty() ? none : write.operations[0];
  const SqlValue operation_id = write.operations.empty() ? SqlValue() : operation.id;
  KeyWrites keys(types);
  std::vector<SqlValue> arguments{
      options.cluster,
      commit.writer,
      commit.number,
      retention_of(operation, options.operation_retention),
      type,
      shard.fence.shard,
      shard.fence.epoch,
      write.id,
      write.expected_revision,
      write.revision,
      version,
      checksum,
      state_data,
      event_data,
      operation_id,
      operation.fingerprint,
      operation.code,
      operation.reply,
      shard.fence.owner,
      write.view ? keys.add(0, type, write.id, *write.view) : SqlValue()};
  keys.append_to(arguments);
  const Rows done =
      connection.call_with(keys.empty() ? kCommitOneSql : kKeyedCommitOneSql, arguments);
  return done.i64(0) != 0;
}

}  // namespace shardbus::store::postgresql
