shardbus_module(data SOURCES catalog.cpp)
