shardbus_test(unit downing SOURCES downing_test.cpp policy_test.cpp OPTIMISED)
