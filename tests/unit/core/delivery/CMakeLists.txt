shardbus_test(unit delivery
              SOURCES route_test.cpp deadlines_test.cpp pending_asks_test.cpp credit_test.cpp
                      pressure_test.cpp)
