# Backpressure: accepted tells arrive, and replies reach a client that reads.

shardbus_test_host(pressure_peer peer.cpp)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl pressure_peer)
shardbus_python_test(pressure large SCRIPT large_test.py FULL ALONE ARGS -s)
shardbus_python_test(pressure senders REST *_test.py COST 20)
