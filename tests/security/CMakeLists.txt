# Keys, access rules, limits, and the robustness of the transport. README.md is the index.

shardbus_test(security library SOURCES embedded_test.cpp guard_test.cpp rules_test.cpp SLOTS 1)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(security audit_log SCRIPT test_audit_log.py ARGS -m "not full" SLOTS 1)
shardbus_python_test(security audit_log_full SCRIPT test_audit_log.py ARGS -m full FULL)
shardbus_python_test(security signals SCRIPT test_signals.py SLOTS 1)
if(SHARDBUS_HTTP)
  foreach(name IN ITEMS daemon_options keygen http_token)
    shardbus_python_test(security ${name} SCRIPT test_${name}.py SLOTS 1)
  endforeach()
endif()
foreach(part IN ITEMS authentication access rotation limits)
  shardbus_python_test(security ${part} SCRIPT test_${part}.py ARGS -m "not full" TIMEOUT 300)
  shardbus_python_test(security ${part}_full SCRIPT test_${part}.py ARGS -s -m full TIMEOUT 900
                       FULL)
endforeach()
