# The application in examples/tickets: its README, and an audit after crashes under load.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(tickets readme SCRIPT tickets_readme_test.py TIMEOUT 300 SLOTS 1)
shardbus_python_test(tickets crashes SCRIPT tickets_crashes_test.py TIMEOUT 900 SLOTS 1 COST 20)
