# Golden transcripts. To write them anew after a wanted change, and then read the diff:
#   build/release/tests/bin/golden_control --rewrite

shardbus_test(golden control OWN_MAIN BUSY LIBS shardbus_sim
              SOURCES control_golden_test.cpp control_player.cpp coordinator_player.cpp
                      region_player.cpp right_players.cpp view_players.cpp ../support/golden.cpp
                      turn_players.cpp ../support/handoff_world.cpp)
target_compile_definitions(golden_control PRIVATE
                           SHARDBUS_GOLDEN_DIR="${CMAKE_CURRENT_SOURCE_DIR}")
