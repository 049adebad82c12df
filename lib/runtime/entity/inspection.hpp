// What operators can see of a node's entities.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/model/allocation.hpp"
#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

// What a move of a shard would take along. `bytes`: of saved state, from a few of its entities.
struct ShardLoad {
  ShardName shard;
  std::uint64_t entities = 0;
  std::uint64_t bytes = 0;
};

// Shards with entities in this process; of all types if `only` is empty. Calls `save`.
std::vector<ShardLoad> shard_loads(EntityTable& table, std::string_view only);
// Of the types that this node hosts or has hosted.
std::vector<TypeStats> stats_by_type(EntityTable& table);
// The queued and running messages that a leave has to finish: all tells, and the asks from before
// it `began` whose callers still wait. Timers, reminders and outbox messages are not among them.
std::uint64_t owed_messages(const EntityTable& table, Time began, Time now);
// Whether any of them has a host. A node that has `left` cannot count on a lease that it lacks.
bool owes_messages(const EntityTable& table, Time began, Time now, bool left);
// Whether the handler of a timer, a reminder, an outbox message or an event is running.
bool runs_unawaited_handler(const EntityTable& table);
// Whether an entity has owed tells, or asks whose callers still wait, that were queued by `until`.
struct Awaited {
  bool queued = false, running = false;
};
Awaited awaited_in(const Work& work, Time now, Time until = kNever, bool with_client_asks = true);
// Whether an entity has sent it, and not through its outbox.
bool is_from_handler(const Letter& letter);
// Whether `awaited_in` finds anything for an entity that has a host.
bool has_work_queued_by(const EntityTable& table, Time until, Time now);
std::vector<UnservedShard> unserved_shards(const EntityTable& table, Time now, bool all_leave);
Remains unreported_in(const EntityShard& shard);
struct EntityActivity {
  bool active = false;
  std::uint64_t queued = 0;   // messages
  std::uint64_t running = 0;  // turns
};
EntityActivity activity_of(EntityTable& table, const TypeInfo& type, std::string_view id);
// The first `limit` active ids after `after`, in byte order.
std::vector<std::string> active_ids(EntityTable& table, std::string_view type,
                                    std::optional<std::string_view> after, std::size_t limit);

}  // namespace shardbus::runtime
