# Properties against naive oracles, with seeded random input. A failure prints the seed; for the
# wire, RC_PARAMS="seed=..." replays it.

file(GLOB_RECURSE cores CONFIGURE_DEPENDS core/*.cpp)
shardbus_test(property core SOURCES ${cores} ../support/handoff_world.cpp OPTIMISED BUSY COST 20)

file(GLOB wire CONFIGURE_DEPENDS wire/*.cpp)
shardbus_test(property wire LIBS rapidcheck BUSY SOURCES ${wire} ../support/wire_recode.cpp
              ../vectors/samples.cpp ../vectors/samples_nodes.cpp)
set_property(TEST property.wire APPEND PROPERTY ENVIRONMENT RC_PARAMS=max_success=200)
shardbus_command_test(property wire_full COMMAND property_wire FULL BUSY)
set_property(TEST property.wire_full APPEND PROPERTY ENVIRONMENT RC_PARAMS=max_success=1000)
