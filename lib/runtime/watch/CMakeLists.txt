shardbus_module(data SOURCES feed_table.cpp watch_hub.cpp watched_entities.cpp)
