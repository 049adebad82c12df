# Programs as a user would write them: public headers and the shared library.

foreach(example IN ITEMS counter wallet chat_room host shop bank)
  add_executable(example_${example} ${example}/${example}.cpp)
  target_link_libraries(example_${example} PRIVATE shardbus::shardbus shardbus_flags)
  shardbus_compile_quickly(example_${example})
  # -Wpedantic minds the semicolon behind msgpack-cxx's macros, which users write.
  set_source_files_properties(${example}/${example}.cpp PROPERTIES COMPILE_OPTIONS
                              -Wno-pedantic)
endforeach()

find_path(SHARDBUS_ASIO_INCLUDE_DIR asio/experimental/awaitable_operators.hpp)
if(SHARDBUS_ASIO_INCLUDE_DIR)
  add_executable(example_telemetry telemetry/server.cpp)
  target_include_directories(example_telemetry SYSTEM PRIVATE ${SHARDBUS_ASIO_INCLUDE_DIR})
  target_link_libraries(example_telemetry PRIVATE shardbus::shardbus shardbus_flags)
  # Under clang, asio 1.22 does not detect coroutines by itself.
  target_compile_definitions(example_telemetry PRIVATE ASIO_HAS_CO_AWAIT ASIO_HAS_STD_COROUTINE)
  shardbus_compile_quickly(example_telemetry)
else()
  message(STATUS "shardbus: the telemetry example needs asio (Debian package: libasio-dev)")
endif()
