shardbus_module(runtime_watch SOURCES feed_table.cpp watch_hub.cpp watched_entities.cpp)
