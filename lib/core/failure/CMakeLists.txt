shardbus_module(control SOURCES failure.cpp)
