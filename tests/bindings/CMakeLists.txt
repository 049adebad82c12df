# Packages for other languages: each against the conformance vectors and a node that speaks the
# protocol. Those of the first list need no real shardbusd.

foreach(part IN ITEMS wire session dealer client owners owners_order owners_ends pool worker shell
                     readme raw_client replies binding execution turns retry durable_turns
                     durable_values flush process_end names backpressure certificates keys outbox)
  shardbus_python_test(bindings python_${part} SCRIPT python/${part}_test.py)
endforeach()

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(bindings python_broker SCRIPT python/broker_test.py)
shardbus_python_test(bindings python_durable_broker SCRIPT python/durable_broker_test.py)
shardbus_python_test(bindings python_read_cache SCRIPT python/read_cache_test.py)
set(split_key SCRIPT python/split_key_test.py)
shardbus_python_test(bindings python_split_key ${split_key} ARGS -k "not dead_nodes")
shardbus_python_test(bindings python_split_key_full ${split_key} ARGS -k dead_nodes FULL)
shardbus_python_test(bindings python_split_partitioner SCRIPT python/split_partitioner_test.py NEEDS custom_node)
# Whichever comes first installs OpenTelemetry.
foreach(part IN ITEMS tracing trace_export)
  shardbus_python_test(bindings python_${part} SCRIPT python/${part}_test.py)
endforeach()
# It may have to build the released broker.
shardbus_python_test(bindings python_durable_full SCRIPT python/durable_full_test.py FULL)
