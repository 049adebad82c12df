shardbus_module(control SOURCES lease.cpp)
