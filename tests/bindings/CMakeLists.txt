# The Python package: against the conformance vectors, a node that speaks the protocol, and real
# brokers.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(bindings python_brokers SCRIPT python/broker_test.py
                     python/durable_broker_test.py python/read_cache_test.py
                     python/split_key_test.py python/split_partitioner_test.py NEEDS custom_node
                     COST 50)
shardbus_python_test(bindings python_calls SCRIPT python/calls_test.py python/stops_test.py
                     python/live_reads_test.py python/restart_test.py COST 25)
shardbus_python_test(bindings python_dev SCRIPT python/dev_test.py COST 15)
# It installs OpenTelemetry.
shardbus_python_test(bindings python_tracing SCRIPT python/tracing_test.py
                     python/trace_export_test.py COST 40)
# It installs Pydantic.
shardbus_python_test(bindings python_pydantic SCRIPT python/pydantic_test.py
                     python/map_pydantic_test.py COST 15)
# It installs other versions of Python.
# It may have to build the released broker.
shardbus_python_test(bindings python_durable_full SCRIPT python/durable_full_test.py FULL)
shardbus_python_test(bindings python_client SCRIPT python/client_test.py python/keys_test.py
                     python/owners_test.py python/owners_ends_test.py python/owners_order_test.py
                     python/owners_splits_test.py
                     python/process_end_test.py python/shell_test.py COST 40)
shardbus_python_test(bindings python REST python/*_test.py COST 40)
