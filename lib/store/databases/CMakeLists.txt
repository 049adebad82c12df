shardbus_module(store_directory SOURCES directory.cpp)
if(SHARDBUS_POSTGRESQL_TARGET)
  shardbus_module(store_databases DEPS ${SHARDBUS_POSTGRESQL_TARGET}
    SOURCES admin.cpp away.cpp change_log.cpp cut_over.cpp direct_link.cpp directory_table.cpp
            fleet.cpp pools.cpp removal.cpp replacement.cpp restoration.cpp routed_remember.cpp
            routed_store.cpp routing.cpp row_table.cpp summaries.cpp survivors.cpp transfer.cpp
            merged_scan.cpp settings.cpp surveyor.cpp)
endif()
