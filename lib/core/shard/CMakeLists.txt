shardbus_module(data SOURCES operation_window.cpp timer_table.cpp)
