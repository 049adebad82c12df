#include "store/postgresql/commit_request.hpp"

#include "wire/enqueue_codec.hpp"

namespace shardbus::store::postgresql {

constexpr const char* kCommitSql =
    "CALL shardbus.commit($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, "
    "$17, $18, $19, $20, $21, NULL)";
constexpr const char* kKeyedCommitSql =
    "CALL shardbus.commit($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, "
    "$17, $18, $19, $20, $21, $22, $23, NULL)";

void CommitRequest::add(std::int64_t type, std::int64_t epoch, const ShardCommit& shard) {
  const Fence& fence = shard.fence;
  fences_.add({part_, type, fence.shard, epoch});
  if (shard.release) releases_.add({part_, type, fence.shard, fence.epoch});
  for (const EntityWrite& write : shard.writes) {
    add_entity(type, fence, write);
    add_messages(type, fence, write);
  }
  ++part_;
}

void CommitRequest::add_entity(std::int64_t type, const Fence& fence, const EntityWrite& write) {
  const bool revised = write.revision != write.expected_revision;
  const SqlValue epoch = revised ? SqlValue(fence.epoch) : SqlValue();
  RowArray& rows = write.expected_revision == 0 ? created_ : changed_;
  if (const auto& state = write.state) {
    rows.add({part_, type, write.id, write.expected_revision, write.revision, epoch,
              state->revision, state->version, checksum_of(*state), sql_data(*state)});
  } else if (revised || (write.remove_events_to > 0 && write.expected_revision > 0)) {
    const bool only_appends = write.expected_revision > 0 && write.remove_events_to == 0 &&
                              write.events.size() == write.revision - write.expected_revision;
    if (!only_appends || !fenced_revisions_)
      rows.add({part_, type, write.id, write.expected_revision, write.revision, epoch});
  } else if (fence.type != wire::kEnqueue) {  // a queue has no revision to check
    unchanged_.add({part_, type, write.id, write.expected_revision});
  }
  if (write.view)
    views_.add({part_, type, write.id, keys_.add(part_, type, write.id, *write.view)});
  if (write.remove_events_to > 0) {
    old_events_.add({part_, type, write.id, sql_bound(write.remove_events_to)});
  }
  for (const Event& event : write.events) {
    events_.add({part_, type, write.id, event.revision, fence.epoch, event.version,
                 checksum_of(event), event.data});
  }
  for (const Operation& operation : write.operations) {
    if (logs_ && OperationLogRow::takes(operation)) {
      log_.add(part_, type, write.id, operation, options_.operation_retention);
      continue;
    }
    operations_.add({part_, type, write.id, operation.id, operation.fingerprint, operation.code,
                     operation.reply,
                     operation.keep_ms > 0 ? SqlValue(operation.keep_ms) : SqlValue()});
  }
}

void CommitRequest::add_messages(std::int64_t type, const Fence& fence, const EntityWrite& write) {
  const auto add_to = [&](RowArray& rows, const OutboxMessage& message, SqlValue code,
                          SqlValue error) {
    rows.add({part_, type, write.id, message.sequence, fence.shard, message.created_ms,
              message.type, message.id, message.method, message.headers, message.payload, code,
              error});
  };
  for (const std::uint64_t sequence : write.remove_outbox) {
    old_outbox_.add({part_, type, write.id, sequence});
  }
  for (const OutboxMessage& message : write.outbox) add_to(outbox_, message, {}, {});
  for (const std::string& name : write.remove_reminders) {
    old_reminders_.add({part_, type, write.id, name});
  }
  for (const Reminder& reminder : write.reminders) {
    reminders_.add({part_, type, write.id, reminder.name, fence.shard, reminder.due_ms,
                    reminder.period_ms, reminder.method, reminder.payload});
  }
  for (const DeadLetter& letter : write.dead_letters) {
    add_to(dead_letters_, letter.message, letter.code, letter.text);
  }
}

std::vector<Outcome> CommitRequest::send(Connection& connection, const Commit& commit) {
  if (!log_.ids().empty()) operations_.add({{}, {}, {}, log_.ids(), {}, {}, log_.records()});
  const std::uint64_t owner = commit.shards.empty() ? 0 : commit.shards[0].fence.owner;
  if (has_changes(commit)) {
    std::vector<SqlValue> arguments{options_.cluster,    commit.writer,
                                    commit.number,       options_.operation_retention.count(),
                                    fences_.value(),     created_.value(),
                                    changed_.value(),    unchanged_.value(),
                                    old_events_.value(), events_.value(),
                                    operations_.value(), old_outbox_.value(),
                                    outbox_.value(),     old_reminders_.value(),
                                    reminders_.value(),  dead_letters_.value(),
                                    releases_.value(),   owner,
                                    fenced_revisions_,   views_.value()};
    keys_.append_to(arguments);
    const Rows result =
        connection.call_with(keys_.empty() ? kCommitSql : kKeyedCommitSql, arguments);
    if (!result.is_null(0)) return read_outcomes(result.view(0), part_);
  }
  // There are no changes, or a later commit of the writer has overtaken them.
  Rows result = owner == 0 ? connection.query("SELECT shardbus.check_fences($1)", {fences_.value()})
                           : connection.query("SELECT shardbus.check_fences($1, $2)",
                                              {fences_.value(), owner});
  result.next();
  std::vector<Outcome> outcomes = read_outcomes(result.view(0), part_);
  for (std::size_t i = 0; i < part_; ++i) {
    if (has_changes(commit.shards[i])) outcomes[i] = Outcome::stale;
  }
  return outcomes;
}

}  // namespace shardbus::store::postgresql
