shardbus_module(data SOURCES event_relay.cpp feed_table.cpp watch_hub.cpp watched_entities.cpp)
