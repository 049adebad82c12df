shardbus_test(property wire LIBS rapidcheck
              SOURCES round_trip_test.cpp damage_test.cpp quick_read_test.cpp
                      ../../support/wire_recode.cpp ../../vectors/samples.cpp
                      ../../vectors/samples_nodes.cpp)
set_property(TEST property.wire APPEND PROPERTY ENVIRONMENT RC_PARAMS=max_success=200)
shardbus_command_test(property wire_full COMMAND property_wire FULL)
set_property(TEST property.wire_full APPEND PROPERTY ENVIRONMENT RC_PARAMS=max_success=1000)
