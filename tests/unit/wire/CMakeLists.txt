shardbus_test(unit wire SOURCES codec_test.cpp cursor_test.cpp limits_test.cpp text_test.cpp
              trace_context_test.cpp
              durable_codec_test.cpp ../../support/wire_recode.cpp)
