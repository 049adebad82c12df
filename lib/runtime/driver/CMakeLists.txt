shardbus_module(control SOURCES downing_lease.cpp driver.cpp shutdown.cpp stored_maps.cpp)
