if(NOT SHARDBUS_SQLITE_TARGET OR NOT SHARDBUS_POSTGRESQL_TARGET)
  message(WARNING "The store tests are left out, because a store driver is switched off.")
  return()
endif()

shardbus_test(store drivers COST 150
              LONG *FullSize* */Backup.EverythingComesBack*/sqlite */Backup.ATargetWith*/sqlite
                   */Backup.AnInterruptedRestore*/postgresql */Backup.AFailedBackup*/postgresql
                   */Backup.ChosenEntities*/sqlite
              SOURCES backup_test.cpp conformance_test.cpp databases.cpp fixture_test.cpp
                      history_test.cpp balancer_test.cpp session_pool_test.cpp switchover_test.cpp
                      epoch_floor_test.cpp index_test.cpp journal_test.cpp
                      memory_test.cpp postgresql_test.cpp proxy.cpp sqlite_test.cpp url_test.cpp)
target_compile_definitions(store_drivers PRIVATE SHARDBUS_PYTHON="${SHARDBUS_PYTHON}")
# It installs PostgreSQL from conda-forge.
shardbus_python_test(store newest_postgresql SCRIPT newest_postgresql_test.py FULL
                     NEEDS store_drivers shardbusd shardbusctl COST 150)

add_executable(store_commit_rate commit_rate.cpp)
shardbus_test_settings(store_commit_rate)
shardbus_command_test(store commit_rate FULL ALONE NEEDS store_commit_rate
                      COMMAND ${SHARDBUS_PYTHON} ../support/postgres.py
                              $<TARGET_FILE:store_commit_rate> 1000)
