shardbus_test(unit traffic SOURCES traffic_test.cpp)
