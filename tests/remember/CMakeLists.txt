# Remembered entities: the stores alone, then real brokers.

shardbus_test(remember store SOURCES store_test.cpp)
target_compile_definitions(remember_store PRIVATE
                           SHARDBUS_FIXTURES="${CMAKE_CURRENT_SOURCE_DIR}/fixtures")

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
foreach(name IN ITEMS restart faults)
  shardbus_python_test(remember ${name} SCRIPT ${name}_test.py ARGS -k "not postgresql" COST 15)
endforeach()
shardbus_python_test(remember postgresql SCRIPT restart_test.py ARGS faults_test.py -k postgresql FULL)
shardbus_python_test(remember scale SCRIPT scale_test.py FULL)
