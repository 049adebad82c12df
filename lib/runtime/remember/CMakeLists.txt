shardbus_module(runtime_remember SOURCES remember_runtime.cpp remembered_ids.cpp restarts.cpp)
