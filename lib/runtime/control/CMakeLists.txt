shardbus_module(runtime_control SOURCES connections.cpp control_plane.cpp decide.cpp features.cpp
                inputs.cpp
                joining.cpp orders.cpp status.cpp text.cpp)
