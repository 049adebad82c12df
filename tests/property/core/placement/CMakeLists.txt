shardbus_test(property placement SOURCES convergence_test.cpp hashed_test.cpp operators_test.cpp
                                         placement_test.cpp weighted_test.cpp zones_test.cpp
                                         load_aware_test.cpp
              OPTIMISED COST 20)
