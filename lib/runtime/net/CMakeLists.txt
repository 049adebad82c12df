shardbus_module(data HOT links.cpp lost_tells.cpp sessions.cpp)
