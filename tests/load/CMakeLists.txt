# Load-aware placement on real nodes. tests/sim/load_test.cpp has most cases, on virtual time.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(load plan SCRIPT plan_test.py COST 20)
shardbus_python_test(load skew SCRIPT skew_test.py FULL ALONE ARGS -s)
shardbus_python_test(load autopilot SCRIPT autopilot_test.py COST 25)
shardbus_python_test(load autopilot_figures SCRIPT autopilot_figures_test.py FULL ALONE ARGS -s)
