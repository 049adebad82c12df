# Benchmarks. They take long to compile, so only --full builds them. It runs each briefly, so that
# they cannot rot; for numbers run the program by hand from a release build.

add_executable(bench_wire wire_bench.cpp)
target_include_directories(bench_wire PRIVATE ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(bench_wire PRIVATE shardbus_flags shardbus_all_objects
                      benchmark::benchmark_main)
shardbus_command_test(bench wire COMMAND bench_wire --benchmark_min_time=0.01 FULL)

# An ask's way through our own code, for callgrind.
add_library(bench_planes STATIC path/cluster.cpp path/node.cpp)
shardbus_unity(bench_planes)
target_include_directories(bench_planes PUBLIC ${PROJECT_SOURCE_DIR}/tests/bench)
target_link_libraries(bench_planes PUBLIC shardbus_flags shardbus_all_objects CLI11::CLI11)
shardbus_precompile(bench_planes optimised)
add_executable(bench_path path/main.cpp)
target_link_libraries(bench_path PRIVATE bench_planes)
shardbus_compile_quickly(bench_path)
shardbus_command_test(bench path COMMAND bench_path --asks 2000 --path any FULL)
if(CMAKE_BUILD_TYPE STREQUAL "Release" AND NOT SHARDBUS_PROFILE_GUIDED)  # as it was recorded
  shardbus_command_test(bench instructions NEEDS bench_path
                        COMMAND ${SHARDBUS_PYTHON} instructions.py $<TARGET_FILE:bench_path>
                        FULL BUSY COST 20)
  set_tests_properties(bench.instructions PROPERTIES SKIP_RETURN_CODE 77)
endif()

add_executable(bench_views views_bench.cpp)
target_link_libraries(bench_views PRIVATE shardbus::shardbus shardbus_flags)
shardbus_command_test(bench views FULL BUSY NEEDS bench_views
                      COMMAND ${SHARDBUS_PYTHON} ../support/postgres.py $<TARGET_FILE:bench_views>
                              2000 30000)

add_executable(bench_subscriptions subscriptions_bench.cpp)
target_link_libraries(bench_subscriptions PRIVATE shardbus::shardbus shardbus_flags)
shardbus_command_test(bench subscriptions FULL BUSY NEEDS bench_subscriptions
                      COMMAND ${SHARDBUS_PYTHON} ../support/postgres.py
                              $<TARGET_FILE:bench_subscriptions> 20000 500)

# What an idle entity takes. In a sanitizer's build every allocation is larger.
add_executable(bench_memory memory_bench.cpp)
target_link_libraries(bench_memory PRIVATE bench_planes)
shardbus_compile_quickly(bench_memory)
if(CMAKE_BUILD_TYPE STREQUAL "Release")
  shardbus_command_test(bench memory COMMAND bench_memory --entities 100000 --limit 140 FULL)
  add_executable(bench_churn churn_bench.cpp)
  target_link_libraries(bench_churn PRIVATE shardbus::shardbus shardbus_flags)
  shardbus_compile_quickly(bench_churn)
  shardbus_command_test(bench churn COMMAND bench_churn 1000000 0 FULL BUSY)
  shardbus_command_test(bench churn_ten_million COMMAND bench_churn 10000000 0 FULL)
endif()

# What `shardbusctl bench throughput --floor` runs beside its own rounds, so it stands beside it.
if(TARGET shardbus_tools)
  add_executable(shardbus-floor floor/client.cpp floor/follow.cpp floor/main.cpp floor/server.cpp)
  shardbus_unity(shardbus-floor)
  set_target_properties(shardbus-floor PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
  target_include_directories(shardbus-floor PRIVATE ${PROJECT_SOURCE_DIR}/tests)
  target_link_libraries(shardbus-floor PRIVATE shardbus_flags shardbus_tools PkgConfig::libzmq)
  shardbus_command_test(bench floor COMMAND shardbus-floor --asks 2000 --batched --follow FULL)
  shardbus_python_test(bench floor_options SCRIPT floor_test.py FULL
                       NEEDS shardbusd shardbusctl shardbus-floor)
  shardbus_python_test(bench wallet SCRIPT wallet/wallet_test.py FULL NEEDS shardbusd shardbusctl)
  shardbus_command_test(bench watches COMMAND ${SHARDBUS_PYTHON} watches.py --watchers 200
                        --changes 20 NEEDS shardbusd shardbusctl FULL)
  shardbus_command_test(bench indexes COMMAND ${SHARDBUS_PYTHON} indexes.py --views 5000
                        --rounds 20 NEEDS shardbusd shardbusctl FULL)
  shardbus_python_test(bench large_state SCRIPT large_state_test.py FULL
                       NEEDS shardbusd shardbusctl)
  shardbus_python_test(bench wallet_languages SCRIPT wallet/run_test.py FULL
                       NEEDS shardbusd shardbusctl)
  if(CMAKE_BUILD_TYPE STREQUAL "Release")
    shardbus_command_test(bench added_workers COMMAND ${SHARDBUS_PYTHON} added_workers.py
                          NEEDS shardbusd shardbusctl FULL ALONE COST 20)
  endif()
  shardbus_python_test(bench growth SCRIPT growth/growth_test.py NEEDS shardbusd shardbusctl)
  shardbus_python_test(bench overload SCRIPT overload/overload_bench_test.py
                       NEEDS shardbusd shardbusctl)
endif()

# The peers themselves are measured by hand: peers/run.
shardbus_python_test(bench peers SCRIPT peers/figures_test.py)
shardbus_python_test(bench database SCRIPT database/scripts_test.py FULL
                     NEEDS shardbusd shardbusctl)
