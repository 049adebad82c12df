# Views and queries, with real nodes, workers and databases.

shardbus_python_test(views indexes SCRIPT indexes_test.py NEEDS shardbusd shardbusctl COST 40)
shardbus_python_test(views all REST *_test.py NEEDS shardbusd shardbusctl COST 20)
