shardbus_module(close SOURCES close_0_3.cpp delivery_barrier.cpp peer_closer.cpp
                session_closer.cpp)
