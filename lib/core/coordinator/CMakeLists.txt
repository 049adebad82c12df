shardbus_module(core_coordinator SOURCES shard_needs.cpp
  coordinator.cpp orders.cpp rebuild.cpp schedule.cpp
                load_balancer.cpp load_book.cpp map_order.cpp next_map.cpp repartitioner.cpp
                stored_map_book.cpp text.cpp)
