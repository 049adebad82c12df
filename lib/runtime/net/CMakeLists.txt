shardbus_module(runtime_net HOT links.cpp lost_tells.cpp sessions.cpp)
