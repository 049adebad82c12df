shardbus_test(unit transport
              SOURCES death_probe_test.cpp follow_policy_test.cpp follower_test.cpp now_test.cpp
                      polling_test.cpp reactor_test.cpp seeds_test.cpp unix_socket_test.cpp)
