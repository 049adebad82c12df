shardbus_module(control SOURCES downing_lease.cpp driver.cpp graceful_stop.cpp stored_maps.cpp)
