# The C API. The example is compiled as C99 with AddressSanitizer, which also sees the library's
# allocations.

shardbus_test(capi calls PROGRAM integration_library SOURCES capi_test.cpp)
shardbus_python_test(capi example SCRIPT example_test.py NEEDS shardbus)
