# Load-aware placement on real nodes. tests/sim/load_test.cpp has most cases, on virtual time.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(load plan SCRIPT plan_test.py COST 20)
shardbus_python_test(load skew SCRIPT skew_test.py FULL ALONE ARGS -s)
