shardbus_module(data SOURCES commit_window.cpp queue_meter.cpp slots.cpp)
