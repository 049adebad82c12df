# Keys, access rules, limits, and the robustness of the transport. README.md is the index.

shardbus_test(security library SOURCES embedded_test.cpp guard_test.cpp rules_test.cpp)

shardbus_test_host(security_host host.cpp)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl security_host)
foreach(part IN ITEMS authentication access rotation limits audit_log frames sessions flow gossip
                      resources)
  shardbus_python_test(security ${part} SCRIPT test_${part}.py ARGS -m "not full")
  shardbus_python_test(security ${part}_full SCRIPT test_${part}.py ARGS -s -m full
                       FULL)
endforeach()
set(parts diagnosis signals case_index)
if(SHARDBUS_HTTP)
  list(APPEND parts daemon_options keygen http_token)
endif()
foreach(part IN LISTS parts)
  shardbus_python_test(security ${part} SCRIPT test_${part}.py)
endforeach()
