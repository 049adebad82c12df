shardbus_module(data HOT region.cpp SOURCES region_stream.cpp)
