shardbus_test(unit api SOURCES floats_test.cpp payload_tree_test.cpp reply_port_test.cpp
              values_test.cpp views_test.cpp)
