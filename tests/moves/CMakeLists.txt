# Planned moves keep every state, or are refused.

add_executable(moves_host host.cpp)
target_link_libraries(moves_host PRIVATE shardbus::shardbus shardbus_flags)
set_target_properties(moves_host PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
shardbus_compile_quickly(moves_host)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl moves_host)
shardbus_test(moves transfer SOURCES transfer_test.cpp)
shardbus_python_test(moves states SCRIPT states_test.py TIMEOUT 300 SLOTS 1 COST 30)
shardbus_python_test(moves many SCRIPT many_test.py SLOTS 1)
shardbus_python_test(moves large SCRIPT large_test.py ARGS -s TIMEOUT 900 FULL)
