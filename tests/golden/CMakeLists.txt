# Golden transcripts. To write them anew after a wanted change, and then read the diff:
#   SHARDBUS_REWRITE=1 tests/run golden

shardbus_test(golden control PROGRAM unit_runtime BUSY LIBS shardbus_sim
              SOURCES control_golden_test.cpp control_player.cpp coordinator_player.cpp
                      region_player.cpp right_players.cpp view_players.cpp ../support/golden.cpp
                      scheduler_player.cpp turn_players.cpp ../support/handoff_world.cpp)
