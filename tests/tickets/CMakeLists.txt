# The application in examples/tickets: its README, its page, and an audit after crashes under load.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(tickets web SCRIPT tickets_web_test.py)
shardbus_python_test(tickets releases SCRIPT tickets_releases_test.py COST 25)
shardbus_python_test(tickets shop REST *_test.py COST 25)
