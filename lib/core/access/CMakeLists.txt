shardbus_module(data SOURCES policy.cpp)
