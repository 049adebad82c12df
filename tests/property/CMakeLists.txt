# Properties against naive oracles, with seeded random input. A failure prints the seed; for the
# wire, RC_PARAMS="seed=..." replays it.

file(GLOB_RECURSE cores CONFIGURE_DEPENDS core/*.cpp)
shardbus_test(property core SOURCES ${cores} ../support/handoff_world.cpp OPTIMISED BUSY COST 20
              LONG */Convergence.ComesToRest*/ring* */Convergence.ComesToRest*/rendezvousInZones)
shardbus_command_test(property handoff_full FULL BUSY
                      COMMAND property_core --gtest_filter=Handoff.*:AnyInput.*)
set_property(TEST property.handoff_full APPEND PROPERTY ENVIRONMENT SHARDBUS_RUNS=10)

file(GLOB wire CONFIGURE_DEPENDS wire/*.cpp)
shardbus_test(property wire PROGRAM unit_base LIBS rapidcheck BUSY SOURCES ${wire})
set_property(TEST property.wire APPEND PROPERTY ENVIRONMENT RC_PARAMS=max_success=100)
shardbus_command_test(property wire_full COMMAND unit_base --label=property FULL BUSY)
set_property(TEST property.wire_full APPEND PROPERTY ENVIRONMENT RC_PARAMS=max_success=1000)
