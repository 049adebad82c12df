# The remedies for hot keys, and shardbusctl's `spread`, `keys` and `bench hotkey`.
shardbus_test(hotkeys remedies PROGRAM integration_library
              SOURCES read_cache_test.cpp split_calls_test.cpp cluster_test.cpp watch_test.cpp
              LIBS nlohmann_json::nlohmann_json)
if(SHARDBUS_BUILD_TOOLS)
  set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
  shardbus_python_test(hotkeys commands REST *_test.py COST 15)
endif()
