// A Commit as the arguments of the procedure in version_7/commit.sql, or that of version 4.
#pragma once

#include "store/postgresql/connection.hpp"
#include "store/postgresql/operation_log.hpp"
#include "store/postgresql/server_indexes.hpp"

namespace shardbus::store::postgresql {

class CommitRequest {
 public:
  // `logs`: slot ids go to the operation log.
  CommitRequest(const RowTypes& types, const DriverOptions& options, bool fenced_revisions,
                bool logs)
      : types_(types), options_(options), fenced_revisions_(fenced_revisions), logs_(logs) {}

  void add(std::int64_t type, std::int64_t epoch, const ShardCommit& shard);
  // `commit` is the one whose shards were added. Call it once.
  std::vector<Outcome> send(Connection& connection, const Commit& commit);

 private:
  void add_entity(std::int64_t type, const Fence& fence, const EntityWrite& write);
  void add_messages(std::int64_t type, const Fence& fence, const EntityWrite& write);

  const RowTypes& types_;
  const DriverOptions& options_;
  bool fenced_revisions_, logs_;
  OperationLogRow log_;
  std::size_t part_ = 0;

  RowArray fences_{types_, "fence"};
  RowArray created_{types_, "entity_write"};
  RowArray changed_{types_, "entity_write"};
  RowArray unchanged_{types_, "entity_write"};
  RowArray old_events_{types_, "numbered"};
  RowArray events_{types_, "event_write"};
  RowArray operations_{types_, "kept_operation"};
  RowArray old_outbox_{types_, "numbered"};
  RowArray outbox_{types_, "message_write"};
  RowArray old_reminders_{types_, "named"};
  RowArray reminders_{types_, "reminder_write"};
  RowArray dead_letters_{types_, "message_write"};
  RowArray releases_{types_, "fence"};
  RowArray views_{types_, "view_write"};
  KeyWrites keys_{types_};
};

}  // namespace shardbus::store::postgresql
