shardbus_module(node HOT call_outcomes.cpp callbacks.cpp client_plane.cpp client_router.cpp
  client_sessions.cpp
  SOURCES client_core.cpp exit_flush.cpp route_keeper.cpp split_route.cpp table_rules.cpp)
