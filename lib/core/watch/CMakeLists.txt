shardbus_module(core_watch SOURCES feed.cpp)
