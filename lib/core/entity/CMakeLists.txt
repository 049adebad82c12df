shardbus_module(data SOURCES entity_state.cpp)
