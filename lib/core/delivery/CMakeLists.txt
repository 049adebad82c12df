shardbus_module(data SOURCES route.cpp deadlines.cpp pressed_targets.cpp)
