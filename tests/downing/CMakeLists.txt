# lease-majority on real processes and a private PostgreSQL server.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(downing lease_majority SCRIPT lease_majority_test.py
                     ARGS -k silent_machine COST 12)
shardbus_python_test(downing lease_majority_long SCRIPT lease_majority_test.py
                     FULL ARGS -k "not silent_machine")
