shardbus_module(api HOT reply_port.cpp
  SOURCES context.cpp operation.cpp strict_keys.cpp
  client.cpp codec.cpp entity.cpp node.cpp trace.cpp traffic.cpp
  admin_client.cpp control.cpp events.cpp retried_ask.cpp retry.cpp tell_wait.cpp)
