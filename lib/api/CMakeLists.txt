shardbus_module(api HOT reply_port.cpp
  SOURCES operation.cpp strict_keys.cpp
  client.cpp codec.cpp entity.cpp node.cpp)
