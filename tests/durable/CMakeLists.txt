# Durable entities on real brokers and databases; see README.md.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(durable databases SCRIPT backup_test.py databases_test.py removal_test.py
                     COST 60)
shardbus_python_test(durable forgotten_moves SCRIPT forgotten_moves_test.py COST 40)
shardbus_python_test(durable lost_departures SCRIPT lost_departures_test.py COST 30)
shardbus_python_test(durable autopilot SCRIPT autopilot_test.py tags_test.py COST 35)
shardbus_python_test(durable linearizability SCRIPT linearizability_test.py FULL)
shardbus_python_test(durable failover SCRIPT failover_test.py)
shardbus_python_test(durable late_replies SCRIPT late_replies_test.py)
shardbus_python_test(durable held_asks SCRIPT held_asks_test.py)
shardbus_python_test(durable copies SCRIPT copies_test.py routine_test.py refused_rows_test.py
                     COST 30)
shardbus_python_test(durable failover_bank SCRIPT failover_bank_test.py FULL COST 90)
shardbus_python_test(durable patroni SCRIPT patroni_test.py FULL COST 60)
shardbus_python_test(durable enqueue SCRIPT enqueue_test.py enqueue_faults_test.py
                     enqueue_stops_test.py enqueue_order_test.py COST 30)
shardbus_python_test(durable clones SCRIPT clones_test.py purge_test.py slot_ids_test.py COST 60)
shardbus_python_test(durable leases SCRIPT leases_test.py round_trips_test.py)
shardbus_python_test(durable stalls SCRIPT stalls_test.py FULL COST 90)
shardbus_python_test(durable faults REST *_test.py COST 80)
shardbus_command_test(durable takeover_bench COMMAND ${SHARDBUS_PYTHON} takeover_bench.py --rounds 1
                      FULL ALONE NEEDS ${SHARDBUS_SCRIPT_NEEDS})
shardbus_command_test(durable refused_rows_bench
                      COMMAND ${SHARDBUS_PYTHON} refused_rows_bench.py --seconds 1
                      FULL ALONE NEEDS ${SHARDBUS_SCRIPT_NEEDS})
