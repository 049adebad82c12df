shardbus_module(runtime_calls SOURCES calls.cpp memory_history.cpp)
