# Real ZeroMQ on loopback, and real processes; every port is 0.

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(integration raw_client SCRIPT raw_client_test.py SLOTS 1)
shardbus_python_test(integration malformed SCRIPT malformed_test.py TIMEOUT 300 SLOTS 1 COST 20)
shardbus_python_test(integration malformed_peer SCRIPT malformed_peer_test.py)
shardbus_python_test(integration flood SCRIPT flood_test.py TIMEOUT 300)
shardbus_python_test(integration recovery SCRIPT recovery_test.py TIMEOUT 300 SLOTS 1 COST 15)
shardbus_python_test(integration python_binding SCRIPT python_binding_test.py TIMEOUT 300
                     SLOTS 1 COST 20)
shardbus_python_test(integration worker_leave SCRIPT worker_leave_test.py TIMEOUT 300
                     SLOTS 1 COST 20)
shardbus_python_test(integration python_owners SCRIPT python_owners_test.py TIMEOUT 300)
shardbus_python_test(integration python_lifecycle SCRIPT python_lifecycle_test.py TIMEOUT 300)
shardbus_python_test(integration python_control SCRIPT python_control_test.py SLOTS 1)
shardbus_python_test(integration python_scale SCRIPT python_scale_test.py TIMEOUT 600 FULL)
shardbus_python_test(integration daemon SCRIPT daemon_test.py TIMEOUT 300 SLOTS 1 COST 85)
shardbus_python_test(integration placement SCRIPT placement_test.py TIMEOUT 300)
shardbus_python_test(integration ctl SCRIPT ctl_test.py TIMEOUT 300 NEEDS shardbus-floor
                     SLOTS 1 COST 65)
shardbus_python_test(integration operate SCRIPT operate_test.py TIMEOUT 300 SLOTS 1 COST 30)
shardbus_python_test(integration peers SCRIPT peers_test.py TIMEOUT 300 SLOTS 1 COST 45)
set(quickstart SCRIPT quickstart_test.py TIMEOUT 600 NEEDS shardbus-quickstart-driver example_host)
shardbus_python_test(integration quickstart ${quickstart} ARGS -m "not alone and not full" COST 30)
# They measure how fast a cluster recovers, on the two cores that there are.
shardbus_python_test(integration quickstart_recovery ${quickstart} ARGS -m "alone and not full"
                     SLOTS 4)
shardbus_python_test(integration quickstart_full ${quickstart} ARGS -m full SLOTS 4 FULL)

shardbus_test(integration api_test SOURCES api/api_test.cpp TIMEOUT 300 COST 25)
shardbus_test(integration burst SOURCES api/burst_test.cpp TIMEOUT 300)
shardbus_test(integration leave SOURCES api/leave_test.cpp)
shardbus_python_test(integration readme SCRIPT readme_test.py
                     NEEDS shardbus-quickstart-driver example_host COST 20)
shardbus_test(integration control SOURCES control/placement_test.cpp control/queries_test.cpp
              control/retry_faults_test.cpp control/retry_policy_test.cpp)
shardbus_unity(integration_control)
shardbus_python_test(integration ctl_control SCRIPT ctl_control_test.py)
add_executable(custom_node control/custom_node.cpp)
target_link_libraries(custom_node PRIVATE shardbus_flags shardbus::shardbus)
target_compile_options(custom_node PRIVATE ${SHARDBUS_TEST_OPTIMISATION})
shardbus_python_test(integration custom_worker SCRIPT custom_worker_test.py NEEDS custom_node)
shardbus_test(integration dealers SOURCES transport/dealers_test.cpp)
shardbus_test(integration router SOURCES transport/router_test.cpp)
shardbus_python_test(integration large_input SCRIPT large_input_test.py)
shardbus_test(integration handler_errors SOURCES api/handler_errors_test.cpp)
shardbus_python_test(integration pause SCRIPT pause_test.py SLOTS 1 COST 15)
shardbus_python_test(integration bench_options SCRIPT bench_options_test.py NEEDS shardbus-floor)
shardbus_python_test(integration python_worker SCRIPT python_worker_test.py TIMEOUT 300 SLOTS 1)

add_executable(lifecycle_host lifecycle/host.cpp)
target_link_libraries(lifecycle_host PRIVATE shardbus::shardbus shardbus_flags)
set_target_properties(lifecycle_host PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
shardbus_compile_quickly(lifecycle_host)
shardbus_python_test(integration lifecycle SCRIPT lifecycle_test.py TIMEOUT 300
                     NEEDS lifecycle_host SLOTS 1 COST 60)
shardbus_test(integration task SOURCES api/task_test.cpp)
shardbus_python_test(integration compile_errors SCRIPT compile_errors_test.py)
shardbus_test(integration durable SOURCES api/durable_test.cpp COST 15)
