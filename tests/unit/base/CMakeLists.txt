shardbus_test(unit base SOURCES hash_test.cpp sent_digests_test.cpp short_text_test.cpp)
