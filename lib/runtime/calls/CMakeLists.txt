shardbus_module(data SOURCES attempts.cpp
  calls.cpp memory_history.cpp)
