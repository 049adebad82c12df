# Time, memory and connections follow what is active, up to the stated limits.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(growth idle SCRIPT idle_test.py COST 30)
shardbus_python_test(growth types SCRIPT types_test.py FULL ALONE ARGS -s)
shardbus_python_test(growth gossip SCRIPT gossip_test.py FULL ALONE ARGS -s
                     NEEDS shardbusd shardbusctl shardbus-sim)
shardbus_python_test(growth stop SCRIPT stop_test.py COST 10)
shardbus_python_test(growth seeds SCRIPT seeds_test.py FULL ARGS -s)
