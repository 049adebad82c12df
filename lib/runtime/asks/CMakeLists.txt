shardbus_module(data HOT ask_table.cpp)
