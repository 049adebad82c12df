shardbus_module(data SOURCES attempts.cpp interrupted_tells.cpp
  calls.cpp memory_history.cpp)
