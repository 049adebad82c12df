shardbus_module(runtime_node SOURCES admin_views.cpp admin_workers.cpp testing_options.cpp
  admin.cpp admin_orders.cpp control_loop.cpp graceful_stop.cpp link.cpp node_core.cpp
  blocking_pool.cpp lane.cpp memory_watch.cpp node_access.cpp readiness.cpp
  repeats.cpp seed_lookup.cpp seeds.cpp database_pilot.cpp database_report.cpp
  admin_changes.cpp admin_entities.cpp admin_history.cpp
  admin_partitions.cpp admin_parts.cpp admin_store.cpp admin_store_query.cpp admin_traffic.cpp
  DEPS Threads::Threads)
