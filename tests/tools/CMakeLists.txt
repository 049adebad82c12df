# shardbusd's store options and shardbusctl's store commands, on SQLite and PostgreSQL.
if(SHARDBUS_BUILD_TOOLS)
  set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
  shardbus_python_test(tools options SCRIPT options_test.py)
  shardbus_python_test(tools stored_data SCRIPT stored_data_test.py COST 15)
  shardbus_python_test(tools mistakes SCRIPT mistakes_test.py)
  shardbus_python_test(tools deduplicates SCRIPT deduplicates_test.py)
  shardbus_python_test(tools bench_durable SCRIPT bench_durable_test.py)
  shardbus_command_test(tools durable_table FULL NEEDS shardbusd shardbusctl
                        COMMAND ${SHARDBUS_PYTHON} ../bench/durable_table.py --seconds 0.3)
endif()
