shardbus_module(data SOURCES paging.cpp)
