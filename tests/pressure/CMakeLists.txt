# Backpressure: accepted tells arrive, and replies reach a client that reads.

shardbus_test_host(pressure_peer peer.cpp)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl pressure_peer)
shardbus_python_test(pressure tells SCRIPT tells_test.py)
shardbus_python_test(pressure replies SCRIPT replies_test.py)
shardbus_python_test(pressure endings SCRIPT endings_test.py)
shardbus_python_test(pressure large SCRIPT large_test.py ARGS -s FULL)
