# Remembered entities: the stores alone, then real brokers.

shardbus_test(remember store PROGRAM unit_runtime SOURCES store_test.cpp)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(remember scale SCRIPT scale_test.py FULL)
shardbus_python_test(remember brokers REST *_test.py COST 20)
