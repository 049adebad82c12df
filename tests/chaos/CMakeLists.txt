# Faults on real processes; README.md tells what is checked and how to run it for longer.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
foreach(suite IN ITEMS history answers)
  shardbus_python_test(chaos ${suite} SCRIPT ${suite}_test.py)
endforeach()
foreach(suite IN ITEMS command partition owners strict scenarios)
  shardbus_python_test(chaos ${suite} SCRIPT ${suite}_test.py ARGS -m "not full and not alone" COST 200)
  # Each keeps a cluster under load and has deadlines: one at a time, beside other tests. The cost
  # is that of all of them together.
  set_tests_properties(chaos.${suite} PROPERTIES RESOURCE_LOCK chaos)
endforeach()
foreach(suite IN ITEMS partition owners scenarios)
  shardbus_python_test(chaos ${suite}_full SCRIPT ${suite}_test.py ARGS -m full
                       FULL)
endforeach()
shardbus_python_test(chaos firewall SCRIPT firewall_test.py COST 15)
# They measure how fast a cluster recovers, on the two cores that there are.
shardbus_python_test(chaos recovery_times SCRIPT scenarios_test.py ARGS -m "alone and not full")
shardbus_python_test(chaos rolling SCRIPT rolling_test.py)
shardbus_command_test(chaos two_minutes COMMAND ${SHARDBUS_PYTHON} run --minutes 2 --seed 1 FULL NEEDS ${SHARDBUS_SCRIPT_NEEDS} mock_dns)
shardbus_python_test(chaos split_history SCRIPT split_history_test.py)
shardbus_python_test(chaos trials SCRIPT trials_test.py FULL NEEDS mock_dns)
shardbus_python_test(chaos failover SCRIPT failover_test.py FULL)
