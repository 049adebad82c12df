shardbus_test(unit api SOURCES reply_port_test.cpp values_test.cpp views_test.cpp)
