shardbus_module(data SOURCES feed.cpp)
