// The reply to `database_plan`; lib/wire/ADMIN.md describes its fields.
#pragma once

#include <msgpack.hpp>

#include "core/databases/balancer.hpp"

namespace shardbus::runtime {

struct DatabaseReport {
  struct Load {
    std::string database;
    std::int64_t rows = 0, writes = 0;
    MSGPACK_DEFINE_MAP(database, rows, writes)
  };
  struct Move {
    std::string type, from, to, why;
    std::int64_t load = 0, mean = 0, rows = 0, writes = 0;
    std::vector<std::uint32_t> shards;
    MSGPACK_DEFINE_MAP(type, from, to, why, load, mean, rows, writes, shards)
  };
  struct Moved {
    std::int64_t ago_ms = 0;
    std::string type;
    std::uint32_t shard = 0;
    std::string from, to, why;
    std::int64_t time_ms = 0;
    MSGPACK_DEFINE_MAP(ago_ms, type, shard, from, to, why)
  };

  void show(const store::Directory& directory, const balancing::Advice& advice);
  // Adds the autopilot's completed moves that are on record, whichever node made them.
  void record(const store::Directory& directory);

  std::string mode, note, error;
  std::vector<Load> loads;
  std::vector<Move> moves;
  std::vector<Moved> history;
  std::map<std::string, std::int64_t> recorded;  // the time of each type's last move in `history`
  MSGPACK_DEFINE_MAP(mode, note, error, loads, moves, history)
};

}  // namespace shardbus::runtime
