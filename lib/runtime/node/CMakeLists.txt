shardbus_module(node DEPS Threads::Threads
  SOURCES blocking_pool.cpp admin_desk.cpp control_log.cpp control_loop.cpp discovery.cpp
  handler_threads.cpp link.cpp memory_watch.cpp node_ports.cpp pub_port.cpp pull_port.cpp
  node_access.cpp node_core.cpp readiness.cpp repeats.cpp seed_lookup.cpp seeds.cpp
  testing_options.cpp testing_successor.cpp)
shardbus_module(admin
  SOURCES admin.cpp admin_changes.cpp admin_entities.cpp admin_history.cpp admin_orders.cpp
  admin_partitions.cpp admin_parts.cpp admin_store.cpp admin_store_query.cpp admin_traffic.cpp
  admin_views.cpp admin_workers.cpp database_pilot.cpp database_report.cpp)
