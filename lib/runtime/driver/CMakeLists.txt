shardbus_module(control SOURCES downing_lease.cpp driver.cpp stored_maps.cpp)
shardbus_module(close SOURCES graceful_stop.cpp)
