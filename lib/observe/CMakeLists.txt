shardbus_module(observe SOURCES event_journal.cpp log.cpp)
