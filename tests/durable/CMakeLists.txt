# Durable entities on real brokers and databases; see README.md.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(durable refusals SCRIPT refusals_test.py COST 15)
shardbus_python_test(durable removal SCRIPT removal_test.py COST 25)
foreach(suite IN ITEMS backup bank databases outage ownership restart)
  shardbus_python_test(durable ${suite} SCRIPT ${suite}_test.py ARGS -m "not full" COST 25)
  shardbus_python_test(durable ${suite}_full SCRIPT ${suite}_test.py ARGS -m full FULL)
endforeach()
shardbus_python_test(durable linearizability SCRIPT linearizability_test.py
                     FULL)
shardbus_command_test(durable takeover_bench COMMAND ${SHARDBUS_PYTHON} takeover_bench.py --rounds 1
                      FULL NEEDS ${SHARDBUS_SCRIPT_NEEDS})
