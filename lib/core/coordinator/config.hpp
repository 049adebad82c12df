// What a coordinator is made with.
#pragma once

#include <cstddef>
#include <optional>

#include "base/model/placement.hpp"
#include "base/time.hpp"
#include "shardbus/options.hpp"

namespace shardbus::coordinator {

struct Config {
  NodeKey self;
  Duration resend = std::chrono::milliseconds(250);  // of commands and report requests
  // Of a move without progress; regions abandon stuck entities after 5 s.
  Duration handoff_timeout = std::chrono::seconds(7);
  // A type without hosts keeps its owners for so long: another host may just have come, and would
  // find the entities' state. Owners that leave keep it for `handoff_timeout`: their workers have
  // to hand their entities back before they go to another node.
  Duration unhosted_patience = std::chrono::milliseconds(500);
  Duration table_patience = std::chrono::milliseconds(250);  // for a newer table, once all reported
  std::size_t moves_percent = 10;    // moves in progress: this share of all shards, ...
  std::size_t moves_min = 4;         // ... but at least so many may be,
  std::size_t moves_max = 20;        // and never more than so many
  std::size_t durable_moves = 1024;  // in progress beside those; they carry no state
  // No further type is planned while so many shards are being given a home, which bounds the queues
  // of their commands.
  std::size_t placements = 8192;
  // Moves of one node at a time, to it or from it: entities of a move wait for those beside it.
  std::size_t moves_per_node = 1;    // at least so many may be,
  std::size_t shards_per_move = 32;  // and one for so many shards that it has or gets
  Duration slow_move = std::chrono::milliseconds(200);  // then it holds up no other one any more
  Duration stalled_move = std::chrono::seconds(1);      // the same, after a report of progress
  // Each attempt pauses the shard, so the wait after a refusal doubles. An owner that leaves has no
  // time for that.
  Duration retry_min = std::chrono::seconds(2);
  Duration retry_max = std::chrono::minutes(5);
  Duration retry_leaving = std::chrono::milliseconds(500);
  Duration cooldown = std::chrono::seconds(10);  // a moved shard is not moved for balance again
  Planner planner;
  Planner fallback;  // gives homes where `planner` fails
  AutopilotOptions autopilot{};
  std::optional<Duration> autopilot_patience{};  // none: the smoothing time of each type
  // Only for the demonstration that the simulator sees it: believe any `owned`.
  bool break_answer_unchecked = false;
};

}  // namespace shardbus::coordinator
