# What nodes promise to watchers, with Python workers and real databases.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(watches nodes REST *_test.py COST 15)
