file(GLOB remember_sources CONFIGURE_DEPENDS remember_*.cpp)
shardbus_module(store SOURCES checksum.cpp custody.cpp history.cpp index_builder.cpp
                memory_database.cpp memory_store.cpp open.cpp
                pooled_store.cpp session_pool.cpp session_store.cpp sql_rows.cpp url.cpp
                row_shapes.cpp rows_open.cpp switchover_vote.cpp ${remember_sources}
                DEPS ${SHARDBUS_ZLIB_TARGET})
foreach(library IN ITEMS ZLIB SQLITE POSTGRESQL)
  if(SHARDBUS_${library}_TARGET)
    target_compile_definitions(shardbus_store PRIVATE SHARDBUS_WITH_${library})
  endif()
endforeach()
shardbus_module(store SOURCES backup/archive.cpp backup/archive_file.cpp backup/backup.cpp
                backup/inventory.cpp backup/restore.cpp backup/snapshot.cpp)

# shardbus_store_driver(<folder> <library target> SOURCES ... VERSION_1 ... VERSION_2 ...)
#
# The SQL files of each version become the result of the driver's schema_sql(version).
function(shardbus_store_driver folder library)
  set(versions VERSION_1 VERSION_2 VERSION_3 VERSION_4 VERSION_5 VERSION_6 VERSION_7)
  cmake_parse_arguments(PARSE_ARGV 2 driver "" "" "SOURCES;${versions}")
  set(steps "")
  foreach(version IN LISTS versions)
    string(APPEND steps "R\"sql(")
    foreach(name IN LISTS driver_${version})
      file(READ ${folder}/${name} text)
      string(APPEND steps "${text}")
      set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${folder}/${name})
    endforeach()
    string(APPEND steps ")sql\",")
  endforeach()
  set(generated ${CMAKE_CURRENT_BINARY_DIR}/${folder}/schema_sql.cpp)
  file(CONFIGURE OUTPUT ${generated} @ONLY CONTENT [[
#include <array>
#include "store/@folder@/schema.hpp"
const char* shardbus::store::@folder@::schema_sql(std::uint32_t version) {
  return std::array{@steps@}.at(version - 1);
}
]])
  list(TRANSFORM driver_SOURCES PREPEND ${folder}/)
  shardbus_module(store SOURCES ${driver_SOURCES} ${generated} DEPS ${library})
endfunction()

if(SHARDBUS_SQLITE_TARGET)
  shardbus_store_driver(sqlite ${SHARDBUS_SQLITE_TARGET}
    SOURCES connection.cpp driver.cpp file_indexes.cpp file_lock.cpp file_rows.cpp schema.cpp
            tables.cpp
    VERSION_1 schema.sql
    VERSION_2 version_2.sql
    VERSION_3 version_3.sql
    VERSION_4 version_4.sql
    VERSION_5 version_5.sql)
endif()
if(SHARDBUS_POSTGRESQL_TARGET)
  shardbus_store_driver(postgresql ${SHARDBUS_POSTGRESQL_TARGET}
    SOURCES commit_one.cpp commit_request.cpp connection.cpp dialer.cpp driver.cpp row_array.cpp
            row_copy.cpp schema.cpp server_rows.cpp server_session.cpp cancel.cpp hosts.cpp
            journal.cpp map_replacement.cpp operation_log.cpp repair.cpp scrub.cpp
            older_moves.cpp server_facts.cpp server_indexes.cpp
    VERSION_1 tables.sql common.sql leases.sql commit.sql commit_one.sql reads.sql remembered.sql
              cleanup.sql plans.sql
    VERSION_2 version_2.sql away.sql partitions.sql plans.sql
    VERSION_3 version_3/tables.sql version_3/history.sql version_3/renewals.sql
              version_3/takeover.sql version_3/commit.sql version_3/commit_one.sql
              version_3/reads.sql version_3/older_nodes.sql plans.sql
    VERSION_4 version_4/tables.sql version_4/commit.sql version_4/reads.sql
              version_4/older_nodes.sql plans.sql
    VERSION_5 version_5/tables.sql version_5/operation_log.sql version_5/older_nodes.sql
              version_5/grants.sql plans.sql
    VERSION_6 version_6/renewals.sql version_6/replication.sql plans.sql
    VERSION_7 version_7/tables.sql version_7/commit.sql version_7/indexes.sql plans.sql)
endif()

add_subdirectory(databases)
