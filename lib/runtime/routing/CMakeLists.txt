shardbus_module(runtime_routing
  HOT regions.cpp router.cpp
  SOURCES held_queues.cpp shard_table.cpp stream_items.cpp topology.cpp)
