shardbus_test(unit downing SOURCES downing_test.cpp policy_test.cpp OPTIMISED COST 15)
shardbus_test(unit arbiter SOURCES arbiter_test.cpp)
