shardbus_module(data SOURCES catalog.cpp)
shardbus_module(release SOURCES type_releases.cpp)
