# The HTTP gateway of shardbusd. tests/observe/embedded_test.cpp has the embedded one.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(gateway programs REST *_test.py COST 25)
