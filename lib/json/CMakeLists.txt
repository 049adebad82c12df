shardbus_module(json SOURCES packer.cpp writer.cpp)
