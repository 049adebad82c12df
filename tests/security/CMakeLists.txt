# Keys, access rules, limits, and the robustness of the transport. README.md is the index.

shardbus_test(security library SOURCES embedded_test.cpp guard_test.cpp rules_test.cpp SLOTS 1)

add_executable(security_host host.cpp)
target_link_libraries(security_host PRIVATE shardbus::shardbus shardbus_flags)
set_target_properties(security_host PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
shardbus_compile_quickly(security_host)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl security_host)
foreach(part IN ITEMS authentication access rotation limits audit_log frames sessions flow gossip
                      resources)
  shardbus_python_test(security ${part} SCRIPT test_${part}.py ARGS -m "not full" TIMEOUT 300
                       SLOTS 1)
  shardbus_python_test(security ${part}_full SCRIPT test_${part}.py ARGS -s -m full TIMEOUT 900
                       FULL)
endforeach()
set(parts diagnosis signals case_index)
if(SHARDBUS_HTTP)
  list(APPEND parts daemon_options keygen http_token)
endif()
foreach(part IN LISTS parts)
  shardbus_python_test(security ${part} SCRIPT test_${part}.py SLOTS 1)
endforeach()
