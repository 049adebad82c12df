# Metrics, health checks, hot-key detection and tracing.

# It links the shared libraries, as an application does.
add_executable(observe_embedded embedded_test.cpp)
target_link_libraries(observe_embedded PRIVATE shardbus::http shardbus_flags GTest::gmock
                      GTest::gtest_main)
target_compile_options(observe_embedded PRIVATE ${SHARDBUS_TEST_OPTIMISATION})
shardbus_command_test(observe embedded SLOTS 1 COMMAND observe_embedded
                      --gtest_output=xml:${SHARDBUS_TEST_REPORTS}/observe.embedded.xml)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(observe http SCRIPT http_test.py SLOTS 1)
shardbus_python_test(observe hot SCRIPT hot_test.py ARGS -s COST 15)
shardbus_python_test(observe otlp SCRIPT otlp_test.py SLOTS 1 TIMEOUT 300)
