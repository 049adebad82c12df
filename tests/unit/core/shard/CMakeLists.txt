shardbus_test(unit shard SOURCES shard_test.cpp)
