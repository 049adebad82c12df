if(SHARDBUS_BUILD_TOOLS)
  shardbus_test(unit daemon_config SOURCES daemon_config_test.cpp LIBS shardbus_config)
  shardbus_test(unit payload_json SOURCES payload_json_test.cpp LIBS shardbus_render)
  shardbus_test(unit tools SOURCES tools_test.cpp LIBS shardbus_load shardbus_render shardbus_tools)
  shardbus_test(unit bench SOURCES bench_test.cpp LIBS shardbus_load)
  shardbus_test(unit workload SOURCES workload_test.cpp LIBS shardbus_load)
  shardbus_test(unit builtin_types SOURCES builtin_types_test.cpp log_test.cpp
                LIBS shardbus_builtin_types shardbus_config)
endif()
