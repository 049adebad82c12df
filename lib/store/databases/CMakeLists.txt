shardbus_module(store SOURCES directory.cpp)
if(SHARDBUS_POSTGRESQL_TARGET)
  shardbus_module(store DEPS ${SHARDBUS_POSTGRESQL_TARGET}
    SOURCES away.cpp floor_raise.cpp lost_moves.cpp merged_scan.cpp move_recovery.cpp pools.cpp
            routed_remember.cpp routed_store.cpp routing.cpp)
  shardbus_module(admin DEPS ${SHARDBUS_POSTGRESQL_TARGET}
    SOURCES admin.cpp change_log.cpp cut_over.cpp direct_link.cpp directory_table.cpp fleet.cpp
            removal.cpp replacement.cpp restoration.cpp row_table.cpp settings.cpp summaries.cpp
            detach.cpp homes.cpp pairing.cpp surveyor.cpp survivors.cpp transfer.cpp)
endif()
