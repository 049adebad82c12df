shardbus_module(runtime_driver SOURCES downing_lease.cpp driver.cpp shutdown.cpp stored_maps.cpp)
