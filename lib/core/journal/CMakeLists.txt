shardbus_module(data SOURCES event_tail.cpp paging.cpp unsent_events.cpp)
