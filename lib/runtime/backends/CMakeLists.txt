shardbus_module(data
  SOURCES answer_fences.cpp suspects.cpp worker_balancer.cpp worker_router.cpp
  local_backend.cpp local_storage.cpp local_turn.cpp remote_backend.cpp shard_protocol.cpp
  turn_protocol.cpp worker_directory.cpp worker_parts.cpp)
shardbus_module(admin SOURCES release_needs.cpp release_waits.cpp)
shardbus_module(close SOURCES last_workers.cpp stopping_workers.cpp wind_down.cpp)
