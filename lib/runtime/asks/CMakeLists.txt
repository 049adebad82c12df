shardbus_module(runtime_asks HOT ask_table.cpp)
