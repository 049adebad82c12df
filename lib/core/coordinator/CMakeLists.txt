shardbus_module(core_coordinator SOURCES coordinator.cpp orders.cpp rebuild.cpp schedule.cpp
                text.cpp load_balancer.cpp load_book.cpp)
