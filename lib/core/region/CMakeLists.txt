shardbus_module(data SOURCES incoming_streams.cpp outgoing_stream.cpp region.cpp)
