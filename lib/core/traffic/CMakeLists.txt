shardbus_module(core_traffic SOURCES key_sketch.cpp remedy.cpp)
