# The remedies for hot keys, and shardbusctl's `spread`, `keys` and `bench hotkey`.
shardbus_test(hotkeys remedies SOURCES read_cache_test.cpp split_calls_test.cpp cluster_test.cpp
              LIBS nlohmann_json::nlohmann_json)
target_compile_definitions(hotkeys_remedies PRIVATE
                           SHARDBUS_VECTORS_DIR="${PROJECT_SOURCE_DIR}/tests/vectors")
if(SHARDBUS_BUILD_TOOLS)
  set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
  shardbus_python_test(hotkeys keys SCRIPT keys_test.py)
  shardbus_python_test(hotkeys spread SCRIPT spread_test.py)
  shardbus_python_test(hotkeys bench SCRIPT bench_test.py ARGS -k small)
  shardbus_python_test(hotkeys large SCRIPT bench_test.py ARGS -k "not small" FULL)
endif()
