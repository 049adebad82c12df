shardbus_module(core_databases SOURCES balancer.cpp)
