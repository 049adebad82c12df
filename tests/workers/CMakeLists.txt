# Worker processes that join, leave, fail and are upgraded, on one node and on three.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(workers long_handlers SCRIPT long_handlers_test.py)
shardbus_python_test(workers deployments REST *_test.py COST 20)
