shardbus_module(control SOURCES election.cpp)
