shardbus_module(data SOURCES anchor.cpp event_tail.cpp paging.cpp unsent_events.cpp)
