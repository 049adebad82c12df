# Keys, access rules, limits, and the robustness of the transport. README.md is the index.

shardbus_test(security library SOURCES embedded_test.cpp guard_test.cpp rules_test.cpp SLOTS 1)
