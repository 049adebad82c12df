# Backpressure: accepted tells arrive, and replies reach a client that reads.

add_executable(pressure_peer peer.cpp)
target_link_libraries(pressure_peer PRIVATE shardbus::shardbus shardbus_flags)
set_target_properties(pressure_peer PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
shardbus_compile_quickly(pressure_peer)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl pressure_peer)
shardbus_python_test(pressure tells SCRIPT tells_test.py TIMEOUT 300)
shardbus_python_test(pressure replies SCRIPT replies_test.py TIMEOUT 300 SLOTS 1)
shardbus_python_test(pressure endings SCRIPT endings_test.py SLOTS 1)
shardbus_python_test(pressure large SCRIPT large_test.py ARGS -s TIMEOUT 1800 SLOTS 4 FULL)
