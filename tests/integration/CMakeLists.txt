# Real ZeroMQ on loopback, and real processes; every port is 0.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(integration raw_client SCRIPT raw_client_test.py SLOTS 1)
shardbus_python_test(integration malformed SCRIPT malformed_test.py TIMEOUT 300)
shardbus_python_test(integration malformed_peer SCRIPT malformed_peer_test.py)
shardbus_python_test(integration flood SCRIPT flood_test.py TIMEOUT 300)
shardbus_python_test(integration recovery SCRIPT recovery_test.py TIMEOUT 300)
shardbus_python_test(integration python_binding SCRIPT python_binding_test.py TIMEOUT 300)
shardbus_python_test(integration worker_leave SCRIPT worker_leave_test.py TIMEOUT 300)
shardbus_python_test(integration python_owners SCRIPT python_owners_test.py TIMEOUT 300)
shardbus_python_test(integration daemon SCRIPT daemon_test.py TIMEOUT 300 SLOTS 1)
shardbus_python_test(integration placement SCRIPT placement_test.py TIMEOUT 300)
shardbus_python_test(integration ctl SCRIPT ctl_test.py TIMEOUT 300 NEEDS shardbus-floor)
shardbus_python_test(integration operate SCRIPT operate_test.py TIMEOUT 300 SLOTS 1)
shardbus_python_test(integration peers SCRIPT peers_test.py TIMEOUT 300 SLOTS 1)
# It measures how fast a cluster recovers, on the two cores that there are.
shardbus_python_test(integration quickstart SCRIPT quickstart_test.py TIMEOUT 600 SLOTS 4
                     NEEDS shardbus-quickstart-driver example_host)

shardbus_test(integration api_test SOURCES api/api_test.cpp TIMEOUT 300)
shardbus_test(integration burst SOURCES api/burst_test.cpp TIMEOUT 300)
shardbus_test(integration leave SOURCES api/leave_test.cpp)
shardbus_python_test(integration readme SCRIPT readme_test.py
                     NEEDS shardbus-quickstart-driver example_host)
shardbus_test(integration dealers SOURCES transport/dealers_test.cpp)
shardbus_test(integration router SOURCES transport/router_test.cpp)
shardbus_python_test(integration large_input SCRIPT large_input_test.py)
shardbus_test(integration handler_errors SOURCES api/handler_errors_test.cpp)
shardbus_python_test(integration pause SCRIPT pause_test.py SLOTS 1)
shardbus_python_test(integration bench_options SCRIPT bench_options_test.py NEEDS shardbus-floor)
shardbus_python_test(integration python_worker SCRIPT python_worker_test.py TIMEOUT 300)

add_executable(lifecycle_host lifecycle/host.cpp)
target_link_libraries(lifecycle_host PRIVATE shardbus::shardbus shardbus_flags)
set_target_properties(lifecycle_host PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
shardbus_compile_quickly(lifecycle_host)
shardbus_python_test(integration lifecycle SCRIPT lifecycle_test.py TIMEOUT 300 NEEDS lifecycle_host)
