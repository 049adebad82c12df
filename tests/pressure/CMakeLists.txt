# Load: accepted tells arrive, replies reach a client that reads, and a backlog starves nobody.

shardbus_test_host(pressure_peer peer.cpp)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl pressure_peer)
shardbus_python_test(pressure large SCRIPT large_test.py FULL ALONE ARGS -s)
shardbus_python_test(pressure scheduling SCRIPT fairness_test.py overload_test.py runs_test.py
                     COST 30)
shardbus_python_test(pressure outages SCRIPT outages_test.py COST 10)
shardbus_python_test(pressure senders REST *_test.py COST 20)
