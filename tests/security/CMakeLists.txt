# Keys, access rules, limits, and the robustness of the transport. README.md is the index.

shardbus_test(security library PROGRAM integration_library
              SOURCES embedded_test.cpp guard_test.cpp rules_test.cpp)

shardbus_test_host(security_host host.cpp)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl security_host)
shardbus_python_test(security keys SCRIPT test_authentication.py test_access.py test_rotation.py
                     test_audit_log.py COST 20)
set(with_http test_daemon_options.py test_keygen.py test_http_token.py)
if(SHARDBUS_HTTP)
  shardbus_python_test(security daemon SCRIPT ${with_http} COST 15)
endif()
set_property(DIRECTORY APPEND PROPERTY SHARDBUS_NAMED_SCRIPTS ${with_http})
shardbus_python_test(security peers REST test_*.py COST 30)
