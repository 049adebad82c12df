# What nodes promise to the readers of events, with Python workers and real databases.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(events rates SCRIPT rates_bench.py FULL ALONE)
shardbus_python_test(events restore SCRIPT restore_test.py COST 250)
shardbus_python_test(events subscriptions SCRIPT subscriptions_test.py COST 40)
shardbus_python_test(events stored_positions SCRIPT stored_positions_test.py COST 20)
shardbus_python_test(events new_receivers SCRIPT new_receivers_test.py COST 45)
shardbus_python_test(events custody SCRIPT custody_test.py COST 200)
shardbus_python_test(events nodes REST *_test.py COST 20)
