# Real ZeroMQ on loopback, and real processes.

file(GLOB_RECURSE cases CONFIGURE_DEPENDS *_test.cpp)
shardbus_test(integration library SOURCES ${cases} COST 70)

add_executable(custom_node control/custom_node.cpp)
target_link_libraries(custom_node PRIVATE shardbus_flags shardbus::shardbus)
shardbus_compile_as_test(custom_node)
shardbus_test_host(lifecycle_host lifecycle/host.cpp)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
set(quickstart shardbus-quickstart-driver example_host)
shardbus_python_test(integration daemon SCRIPT daemon_test.py COST 30)
shardbus_python_test(integration ctl SCRIPT bench_options_test.py ctl_test.py ctl_control_test.py
                     COST 35)
shardbus_python_test(integration operate SCRIPT operate_test.py pause_test.py peers_test.py
                     placement_test.py recovery_test.py COST 45)
shardbus_python_test(integration quickstart SCRIPT quickstart_test.py readme_test.py NEEDS
                     ${quickstart} COST 60)
shardbus_python_test(integration lifecycle SCRIPT custom_worker_test.py lifecycle_test.py
                     worker_leave_test.py NEEDS custom_node lifecycle_host COST 25)
shardbus_python_test(integration compile_errors SCRIPT compile_errors_test.py FULL BUSY)
shardbus_python_test(integration python_scale SCRIPT python_scale_test.py FULL)
shardbus_python_test(integration timings SCRIPT timings_test.py NEEDS ${quickstart} FULL ALONE)
shardbus_python_test(integration python REST python_*_test.py COST 30)
shardbus_python_test(integration input REST *_test.py COST 40)
