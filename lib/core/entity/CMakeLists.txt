shardbus_module(core_entity SOURCES entity_state.cpp)
