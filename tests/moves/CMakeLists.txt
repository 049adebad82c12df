# Planned moves keep every state, or are refused.

shardbus_test_host(moves_host host.cpp)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl moves_host)
shardbus_test(moves transfer PROGRAM unit_runtime SOURCES transfer_test.cpp)
shardbus_python_test(moves large SCRIPT large_test.py FULL ARGS -s)
shardbus_python_test(moves states REST *_test.py COST 20)
