# lease-majority on real processes and a private PostgreSQL server.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(downing lease_majority SCRIPT lease_majority_test.py COST 15)
