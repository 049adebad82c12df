# shardbusd's store options and shardbusctl's store commands, on SQLite and PostgreSQL.
if(SHARDBUS_BUILD_TOOLS)
  set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
  shardbus_python_test(tools commands REST *_test.py COST 30)
  shardbus_command_test(tools durable_table FULL ALONE NEEDS shardbusd shardbusctl
                        COMMAND ${SHARDBUS_PYTHON} ../bench/durable_table.py --seconds 0.3)
endif()
