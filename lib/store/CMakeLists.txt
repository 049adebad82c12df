file(GLOB remember_sources CONFIGURE_DEPENDS remember_*.cpp)
shardbus_module(store SOURCES checksum.cpp memory_database.cpp memory_store.cpp open.cpp
                session_store.cpp url.cpp ${remember_sources} DEPS ${SHARDBUS_ZLIB_TARGET})
if(SHARDBUS_ZLIB_TARGET)
  target_compile_definitions(shardbus_store PRIVATE SHARDBUS_WITH_ZLIB)
endif()
