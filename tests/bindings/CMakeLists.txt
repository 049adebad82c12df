# Packages for other languages: each against the conformance vectors and a node that speaks the
# protocol. What needs a real shardbusd is in tests/integration.

foreach(part IN ITEMS wire session dealer client owners owners_order owners_ends pool worker shell
                     readme raw_client replies binding execution turns retry durable_turns
                     durable_values)
  shardbus_python_test(bindings python_${part} SCRIPT python/${part}_test.py)
endforeach()
