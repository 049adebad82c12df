# Faults on real processes; README.md tells what is checked and how to run it for longer.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(chaos partitions SCRIPT firewall_test.py owners_test.py partition_test.py
                     COST 20)
shardbus_python_test(chaos scenarios SCRIPT scenarios_test.py strict_test.py COST 25)
shardbus_python_test(chaos trials SCRIPT trials_test.py NEEDS mock_dns FULL ALONE)
shardbus_python_test(chaos failover SCRIPT failover_test.py FULL ALONE)
shardbus_python_test(chaos histories REST *_test.py)
shardbus_command_test(chaos recovery_times COMMAND ${SHARDBUS_PYTHON} recovery_bench.py FULL ALONE
                      NEEDS ${SHARDBUS_SCRIPT_NEEDS})
shardbus_command_test(chaos two_minutes COMMAND ${SHARDBUS_PYTHON} run --minutes 2 --seed 1
                      FULL ALONE NEEDS ${SHARDBUS_SCRIPT_NEEDS} mock_dns)
