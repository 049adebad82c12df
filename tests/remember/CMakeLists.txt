# Remembered entities: the stores alone, then real brokers.

shardbus_test(remember store SOURCES store_test.cpp SLOTS 1)
target_compile_definitions(remember_store PRIVATE
                           SHARDBUS_FIXTURES="${CMAKE_CURRENT_SOURCE_DIR}/fixtures")

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
foreach(name IN ITEMS restart faults)
  shardbus_python_test(remember ${name} SCRIPT ${name}_test.py ARGS -k "not postgresql"
                       TIMEOUT 300 SLOTS 1 COST 15)
endforeach()
shardbus_python_test(remember postgresql SCRIPT restart_test.py ARGS faults_test.py -k postgresql
                     TIMEOUT 300 SLOTS 1 FULL)
shardbus_python_test(remember scale SCRIPT scale_test.py TIMEOUT 900 FULL)
