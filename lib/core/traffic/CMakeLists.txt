shardbus_module(data SOURCES ask_timer.cpp key_sketch.cpp recent_latency.cpp remedy.cpp)
