shardbus_module(control SOURCES membership.cpp)
