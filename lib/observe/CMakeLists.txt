shardbus_module(node SOURCES event_journal.cpp log.cpp)
