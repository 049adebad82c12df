shardbus_module(core_delivery SOURCES route.cpp deadlines.cpp pressed_targets.cpp)
