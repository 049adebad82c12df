shardbus_module(data SOURCES remember_runtime.cpp remembered_ids.cpp restarts.cpp)
