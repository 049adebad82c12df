# The simulator: a library that other tests use too, the program shardbus-sim, and seeds as tests.

add_library(shardbus_sim STATIC account.cpp bank.cpp books.cpp database.cpp
            breaks.cpp checker.cpp client.cpp counter.cpp faults.cpp
            features.cpp frame_text.cpp front_wires.cpp growth.cpp increments.cpp ledger.cpp
            lifecycle_ledger.cpp local_counter.cpp minimise.cpp network.cpp process.cpp runner.cpp
            repartitions.cpp
            scenario.cpp shard_worker.cpp turn_worker.cpp wires.cpp worker_calls.cpp
            worker_session.cpp workload.cpp world.cpp world_network.cpp world_peers.cpp
            world_process.cpp)
shardbus_unity(shardbus_sim)
target_include_directories(shardbus_sim PUBLIC ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(shardbus_sim PUBLIC shardbus_all_objects PRIVATE shardbus_flags)

add_executable(shardbus-sim main.cpp)
shardbus_compile_quickly(shardbus-sim)
set_target_properties(shardbus-sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
target_link_libraries(shardbus-sim PRIVATE shardbus_sim shardbus_flags CLI11::CLI11
                      nlohmann_json::nlohmann_json)

# Left to --full: all but the first two blocks of seeds, the policies (sampled below), and the two
# broken rules that take dozens of seeds to show.
string(JOIN : long_cases Blocks/Seeds.Hold/2 Blocks/Seeds.Hold/3 Blocks/Seeds.Hold/4
       Blocks/Seeds.Hold/5 Blocks/Seeds.Hold/6 Blocks/Seeds.Hold/7 Blocks/Seeds.Hold/8
       Blocks/Seeds.Hold/9 Beside/Policies.* */answer_unchecked */timer_lost)
shardbus_test(sim seeds SOURCES sim_test.cpp LIBS shardbus_sim TIMEOUT 600 OPTIMISED
              ARGS --gtest_filter=-${long_cases} COST 45)
shardbus_command_test(sim seeds_full COMMAND sim_seeds --gtest_filter=${long_cases} TIMEOUT 600
                      FULL)
foreach(policy IN ITEMS static-quorum keep-oldest keep-oldest-alone down-all lease-majority)
  string(REPLACE - _ name ${policy})
  shardbus_command_test(sim ${name} COMMAND shardbus-sim --downing ${policy} --seeds 6 --jobs 1)
endforeach()
shardbus_test(sim small_clusters SOURCES two_nodes_test.cpp min_members_test.cpp
              waiting_test.cpp lease_majority_test.cpp split_brain_test.cpp LIBS shardbus_sim)
set(long_loads *Cordoned*:*OtherTypes*:*Stalled*:*Budget*)
shardbus_test(sim load SOURCES load_test.cpp LIBS shardbus_sim ARGS --gtest_filter=-${long_loads}
              COST 10)
shardbus_command_test(sim load_full COMMAND sim_load --gtest_filter=${long_loads} FULL)
shardbus_test(sim failover SOURCES failover_test.cpp LIBS shardbus_sim
              ARGS --gtest_filter=*/?:*/23:*/190)
shardbus_command_test(sim failover_200 COMMAND sim_failover TIMEOUT 600 FULL)
shardbus_test(sim durable SOURCES durable_test.cpp LIBS shardbus_sim COST 15)
shardbus_command_test(sim durable_3000 COMMAND shardbus-sim --durable --seeds 3000 --jobs 2
                      TIMEOUT 900 SLOTS 4 FULL)
shardbus_command_test(sim seeds_3000 COMMAND shardbus-sim --seeds 3000 --jobs 2 TIMEOUT 2400 SLOTS 4
                      FULL)
shardbus_command_test(sim splits COMMAND shardbus-sim --splits --seeds 20 --jobs 1)
# In this seed a node is admitted by both sides of a split brain, and brings the newer map along.
shardbus_command_test(sim splits_two_sides COMMAND shardbus-sim --splits --seed 1130 --seeds 1)
# In this one a node learns an owner from the other side, under a higher term than its own side's.
shardbus_command_test(sim splits_foreign_route
                      COMMAND shardbus-sim --splits --durable --seed 2987 --seeds 1)
shardbus_command_test(sim durable_splits
                      COMMAND shardbus-sim --splits --durable --seeds 30 --jobs 1)
shardbus_command_test(sim splits_3000 COMMAND shardbus-sim --splits --seeds 3000 --jobs 2
                      TIMEOUT 2400 SLOTS 4 FULL)
shardbus_command_test(sim durable_splits_3000
                      COMMAND shardbus-sim --splits --durable --seeds 3000 --jobs 2
                      TIMEOUT 1200 SLOTS 4 FULL)
