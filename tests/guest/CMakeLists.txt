# The library as a part of somebody else's process: lib/docs/cpp/process.md, and the binary
# interface.

shardbus_test_host(guest_host host.cpp)
shardbus_test_host(guest_http_host host.cpp)
target_link_libraries(guest_http_host PRIVATE shardbus::http)
target_compile_definitions(guest_http_host PRIVATE WITH_HTTP)
shardbus_python_test(guest process SCRIPT process_test.py symbols_test.py
                     NEEDS guest_host guest_http_host COST 15)
shardbus_test(guest cpp PROGRAM integration_library SOURCES asio_test.cpp hosting_test.cpp)
target_include_directories(integration_library SYSTEM PRIVATE ${SHARDBUS_ASIO_INCLUDE_DIR})
# Under clang, asio 1.22 does not detect coroutines by itself.
target_compile_definitions(integration_library PRIVATE ASIO_HAS_CO_AWAIT ASIO_HAS_STD_COROUTINE)
