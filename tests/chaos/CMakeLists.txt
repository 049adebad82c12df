# Faults on real processes; README.md tells what is checked and how to run it for longer.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
foreach(suite IN ITEMS history answers command partition owners strict)
  shardbus_python_test(chaos ${suite} SCRIPT ${suite}_test.py TIMEOUT 300)
endforeach()
shardbus_python_test(chaos firewall SCRIPT firewall_test.py SLOTS 1)
# Each keeps a cluster under load and has deadlines: one at a time, beside other tests. COST starts
# them early, so that they do not run alone at the end.
set_tests_properties(chaos.command chaos.partition chaos.owners chaos.strict
                     PROPERTIES RESOURCE_LOCK chaos COST 200)
# They measure how fast a cluster recovers, on the two cores that there are.
shardbus_python_test(chaos scenarios SCRIPT scenarios_test.py TIMEOUT 300 SLOTS 4)
shardbus_python_test(chaos rolling SCRIPT rolling_test.py TIMEOUT 300 SLOTS 4)
shardbus_command_test(chaos two_minutes COMMAND ${SHARDBUS_PYTHON} run --minutes 2 --seed 1
                      TIMEOUT 240 SLOTS 4 FULL NEEDS ${SHARDBUS_SCRIPT_NEEDS})
