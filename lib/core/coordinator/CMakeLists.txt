shardbus_module(control SOURCES coordinator.cpp former_owners.cpp handoffs.cpp homes.cpp
                load_balancer.cpp load_book.cpp map_changes.cpp map_order.cpp members.cpp mover.cpp
                next_map.cpp order_desk.cpp planning.cpp recovery.cpp repartitioner.cpp
                shard_book.cpp shard_needs.cpp stored_map_book.cpp text.cpp
                autopilot.cpp pilot.cpp)
