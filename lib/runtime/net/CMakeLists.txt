shardbus_module(data HOT link_queue.cpp links.cpp lost_tells.cpp peer_link.cpp sessions.cpp)
shardbus_module(close SOURCES work_probes.cpp)
