# The built-in topics and the PULL and PUB ports, with real brokers and pyzmq sockets.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(ports nodes REST *_test.py COST 20)
