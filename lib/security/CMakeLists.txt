shardbus_module(security SOURCES certificate.cpp credentials.cpp files.cpp key_text.cpp)
# Apart from the rest, as toml++ is compiled in and takes long.
shardbus_module(access_file SOURCES access_file.cpp)
target_compile_options(shardbus_access_file PRIVATE $<$<CONFIG:Release>:-O1>)
if(SHARDBUS_TOML)
  target_compile_definitions(shardbus_access_file PRIVATE SHARDBUS_WITH_TOML)
  target_include_directories(shardbus_access_file SYSTEM PRIVATE ${SHARDBUS_TOML_INCLUDE_DIR})
endif()
# With a precompiled header, GCC 12 reports false bounds errors where an error text is moved.
set_target_properties(shardbus_security PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
