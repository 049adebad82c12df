shardbus_module(data
  HOT regions.cpp router.cpp
  SOURCES arrivals.cpp ask_trails.cpp audit_trail.cpp departures.cpp foreign_routes.cpp
  held_queues.cpp partition_owner.cpp partition_routes.cpp
  pressure_gauge.cpp shard_table.cpp state_sender.cpp stream_items.cpp topology.cpp
  unowned_tells.cpp)
