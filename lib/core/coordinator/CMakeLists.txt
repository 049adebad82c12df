shardbus_module(core_coordinator SOURCES coordinator.cpp orders.cpp rebuild.cpp schedule.cpp
                next_map.cpp partitions.cpp repartitioner.cpp text.cpp)
