# Shards are split, merged and isolated while they serve. The simulator's part is `sim.splits`.

shardbus_test(partitions map PROGRAM unit_runtime SOURCES map_test.cpp repartitioner_test.cpp)

add_executable(partitions_load load_test.cpp)
shardbus_test_settings(partitions_load)
target_link_libraries(partitions_load PRIVATE GTest::gtest_main)
shardbus_compile_quickly(partitions_load)
set(with_database ${SHARDBUS_PYTHON} ../support/postgres.py $<TARGET_FILE:partitions_load>)
shardbus_command_test(partitions load COMMAND ${with_database} --gtest_filter=Small*
                      NEEDS partitions_load FULL)
shardbus_command_test(partitions million COMMAND ${with_database} --gtest_filter=Million*
                      NEEDS partitions_load FULL)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(partitions commands SCRIPT commands_test.py COST 20)
