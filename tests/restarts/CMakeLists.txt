# Graceful stops that callers must not notice. The long runs mostly wait, so each is its own test.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(restarts handshake SCRIPT handshake_test.py)
shardbus_python_test(restarts few_workers SCRIPT few_workers_test.py)
shardbus_python_test(restarts last_worker SCRIPT last_worker_test.py COST 100)
shardbus_python_test(restarts hostless_tells SCRIPT hostless_tells_test.py COST 60)
shardbus_python_test(restarts worker_outage SCRIPT worker_outage_test.py)
shardbus_python_test(restarts pipeline SCRIPT pipeline_test.py)
shardbus_python_test(restarts chains SCRIPT chains_test.py COST 60)
shardbus_python_test(restarts callers SCRIPT callers_test.py)
shardbus_python_test(restarts moments SCRIPT moments_test.py FULL COST 150)
shardbus_python_test(restarts short SCRIPT rolling_test.py ARGS -k short)
foreach(variant IN ITEMS plain delayed)
  shardbus_python_test(restarts ${variant} SCRIPT rolling_test.py ARGS -k ${variant} FULL COST 900)
endforeach()
shardbus_python_test(restarts busy SCRIPT rolling_test.py ARGS -k busy FULL ALONE)
shardbus_python_test(restarts languages SCRIPT rolling_test.py ARGS -k languages FULL COST 300
                     NEEDS conformance_runner)
