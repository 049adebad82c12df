# Metrics, health checks, hot-key detection and tracing.

# It links the shared libraries, as an application does.
add_executable(observe_embedded embedded_test.cpp)
target_link_libraries(observe_embedded PRIVATE shardbus::http shardbus_flags GTest::gmock
                      GTest::gtest_main)
shardbus_compile_as_test(observe_embedded)
shardbus_command_test(observe embedded COMMAND observe_embedded)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(observe latency_figures SCRIPT latency_figures_test.py FULL ALONE ARGS -s)
shardbus_python_test(observe programs REST *_test.py COST 25 ARGS -s)
