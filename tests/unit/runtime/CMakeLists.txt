# One executable per folder of lib/runtime.

shardbus_test(unit control_plane
              SOURCES control/heard_test.cpp control/listener_test.cpp control_plane_test.cpp
                      type_settings_test.cpp)
shardbus_test(unit driver SOURCES driver/driver_test.cpp driver/incarnations_test.cpp
              driver/shutdown_test.cpp)
shardbus_test(unit node SOURCES node/readiness_test.cpp
              node/refounding_test.cpp node/repeats_test.cpp)
shardbus_test(unit data_plane
              SOURCES data/cell_map_test.cpp data/data_plane_test.cpp data/dispatch_nodes_test.cpp
                      data/held_test.cpp data/hosts_test.cpp
                      data/kept_message_test.cpp data/links_test.cpp data/pause_test.cpp
                      data/peer_door_test.cpp data/placement_test.cpp
                      data/backpressure_test.cpp data/turn_protocol_test.cpp
                      data/strict_test.cpp data/worker_parting_test.cpp data/worker_test.cpp
                      data/front_door_test.cpp)  # last: its kClient would shadow the others'
shardbus_unity(unit_data_plane)
shardbus_unity(unit_driver)
