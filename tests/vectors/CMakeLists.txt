# Conformance vectors: language-neutral files, written and checked by one C++ test, and read by the
# tests of every binding. To write them again: SHARDBUS_REWRITE=1 tests/run vectors.wire

shardbus_test(vectors wire PROGRAM unit_base
              SOURCES vectors_test.cpp samples.cpp samples_nodes.cpp samples_refused.cpp
                      to_json.cpp)
shardbus_python_test(vectors document SCRIPT protocol_document_test.py)
