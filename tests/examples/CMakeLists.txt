# Every example is built, and does what its first comment says.

if(SHARDBUS_BUILD_EXAMPLES)
  set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
  shardbus_python_test(examples all SCRIPT examples_test.py ARGS -m "not full"
                       NEEDS example_counter example_wallet example_host example_telemetry)
  shardbus_python_test(examples larger SCRIPT examples_test.py ARGS -m full FULL
                       NEEDS example_chat_room example_shop example_bank example_telemetry)
  shardbus_python_test(examples job_queue SCRIPT job_queue_test.py)
  add_executable(telemetry_test ${PROJECT_SOURCE_DIR}/examples/telemetry/telemetry_test.cpp)
  target_link_libraries(telemetry_test PRIVATE shardbus::shardbus shardbus_flags GTest::gtest_main)
  shardbus_compile_as_test(telemetry_test)
  shardbus_command_test(examples telemetry COMMAND telemetry_test)
  foreach(release IN ITEMS 1 2 3)
    shardbus_test_host(telemetry_node_${release} telemetry_node.cpp)
    target_compile_definitions(telemetry_node_${release} PRIVATE TELEMETRY_RELEASE=${release})
  endforeach()
  shardbus_python_test(examples telemetry_releases SCRIPT telemetry_releases_test.py FULL COST 40
                       NEEDS telemetry_node_1 telemetry_node_2 telemetry_node_3)
  # The counter listens on the default port.
  set_tests_properties(examples.all PROPERTIES RESOURCE_LOCK default_port)
endif()
