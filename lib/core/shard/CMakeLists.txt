shardbus_module(core_shard SOURCES operation_window.cpp timer_table.cpp)
