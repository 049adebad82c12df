# Remembered entities: the stores alone, then real brokers.

shardbus_test(remember store SOURCES store_test.cpp)
target_compile_definitions(remember_store PRIVATE
                           SHARDBUS_FIXTURES="${CMAKE_CURRENT_SOURCE_DIR}/fixtures")

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(remember scale SCRIPT scale_test.py FULL)
shardbus_python_test(remember brokers REST *_test.py COST 20)
