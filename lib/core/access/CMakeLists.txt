shardbus_module(core_access SOURCES policy.cpp)
