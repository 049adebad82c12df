# A unit of its own, which libshardbus-http and the programs link too, as it is not exported.
shardbus_module(os SOURCES process.cpp tcp_state.cpp tcp_traffic.cpp threads.cpp unix_socket.cpp)
