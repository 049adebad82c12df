# The remedies for hot keys, and shardbusctl's `spread`, `keys` and `bench hotkey`.
shardbus_test(hotkeys remedies SOURCES read_cache_test.cpp split_calls_test.cpp cluster_test.cpp
              LIBS nlohmann_json::nlohmann_json SLOTS 1)
target_compile_definitions(hotkeys_remedies PRIVATE
                           SHARDBUS_VECTORS_DIR="${PROJECT_SOURCE_DIR}/tests/vectors")
shardbus_unity(hotkeys_remedies)
if(SHARDBUS_BUILD_TOOLS)
  set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
  shardbus_python_test(hotkeys keys SCRIPT keys_test.py SLOTS 1)
  shardbus_python_test(hotkeys spread SCRIPT spread_test.py SLOTS 1)
  shardbus_python_test(hotkeys bench SCRIPT bench_test.py ARGS -k small SLOTS 1)
  shardbus_python_test(hotkeys large SCRIPT bench_test.py ARGS -k "not small" FULL SLOTS 4
                       TIMEOUT 600)
endif()
