shardbus_module(core_coordinator SOURCES coordinator.cpp orders.cpp rebuild.cpp schedule.cpp
                load_balancer.cpp load_book.cpp next_map.cpp partitions.cpp repartitioner.cpp
                text.cpp)
