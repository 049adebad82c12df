shardbus_test(property handoff OPTIMISED
              SOURCES handoff_test.cpp scripted_coordinator.cpp ../../../support/handoff_world.cpp)
