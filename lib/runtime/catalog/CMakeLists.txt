shardbus_module(runtime_catalog SOURCES catalog.cpp)
