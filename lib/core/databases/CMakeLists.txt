shardbus_module(control SOURCES balancer.cpp)
