shardbus_module(data SOURCES route.cpp deadlines.cpp pressed_targets.cpp)
shardbus_module(close SOURCES termination_detector.cpp)
