shardbus_module(runtime_driver SOURCES driver.cpp shutdown.cpp)
