shardbus_module(data SOURCES attempts.cpp interrupted_tells.cpp
  calls.cpp kept_ports.cpp memory_history.cpp)
