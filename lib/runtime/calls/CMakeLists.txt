shardbus_module(runtime_calls SOURCES attempts.cpp
  calls.cpp memory_history.cpp)
