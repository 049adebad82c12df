shardbus_module(node HOT callbacks.cpp client_plane.cpp client_sessions.cpp
  SOURCES client_core.cpp exit_flush.cpp split_route.cpp table_rules.cpp)
