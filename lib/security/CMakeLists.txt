shardbus_module(node SOURCES certificate.cpp credentials.cpp files.cpp key_text.cpp)
# Apart from the rest, as toml++ is compiled in and takes long.
shardbus_module(access_file SOURCES access_file.cpp)
if(SHARDBUS_TOML)
  target_compile_definitions(shardbus_access_file PRIVATE SHARDBUS_WITH_TOML)
  target_include_directories(shardbus_access_file SYSTEM PRIVATE ${SHARDBUS_TOML_INCLUDE_DIR})
endif()
