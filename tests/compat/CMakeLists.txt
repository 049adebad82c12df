# The compatibility gate: see README.md.

# Built like users' programs, from the public headers and the shared libraries.
function(compat_program name source)
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE shardbus_flags ${ARGN})
  target_compile_options(${name} PRIVATE -O0)
  # clang-tidy checks what the compilation database lists, and frozen files cannot follow its rules.
  set_target_properties(${name} PROPERTIES EXPORT_COMPILE_COMMANDS OFF)
endfunction()
compat_program(compat_api v0_1/api.cpp shardbus::shardbus)
compat_program(compat_api_0_2 v0_2/api.cpp shardbus::http)
compat_program(compat_c_0_2 v0_2/api.c shardbus::shardbus)
compat_program(compat_api_0_3 v0_3/api.cpp shardbus::http)
shardbus_command_test(compat api COMMAND compat_api)
shardbus_command_test(compat api_0_3 COMMAND compat_api_0_3)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
shardbus_python_test(compat v0_1 SCRIPT frozen_test.py help_defaults_test.py v0_1/ctl_test.py
                     v0_1/daemon_test.py v0_1/python_test.py v0_1/wire_test.py COST 15)
shardbus_python_test(compat v0_2 SCRIPT names_test.py native_test.py v0_2/ctl_test.py
                     v0_2/daemon_test.py v0_2/http_test.py v0_2/python_test.py
                     NEEDS compat_api_0_2 compat_c_0_2 COST 15)
shardbus_python_test(compat v0_3 SCRIPT v0_3/python_test.py v0_3/tools_test.py)
shardbus_python_test(compat languages SCRIPT languages_test.py COST 30)
shardbus_python_test(compat differential SCRIPT differential_test.py differential_rules_test.py
                     COST 40)

shardbus_python_test(compat bench FULL SCRIPT v0_1/bench_test.py v0_2/bench_test.py
                     NEEDS shardbus-floor)
shardbus_python_test(compat databases FULL SCRIPT v0_2/databases_test.py)
shardbus_python_test(compat enqueue_rollback FULL SCRIPT enqueue_rollback_test.py)
shardbus_python_test(compat subscriptions_rollback FULL SCRIPT subscriptions_rollback_test.py)
shardbus_python_test(compat going_back FULL SCRIPT going_back_test.py)
shardbus_python_test(compat mixed_features FULL SCRIPT mixed_features_test.py)
# Each has its own process, because it imports a released Python package.
foreach(name IN ITEMS mixed_versions upgrade)
  shardbus_python_test(compat ${name} FULL SCRIPT ${name}_test.py)
endforeach()
foreach(minor IN ITEMS 2 3)
  shardbus_python_test(compat durable_upgrade_0_${minor} FULL SCRIPT durable_upgrade_test.py
                       ARGS -k 0.${minor}.0)
endforeach()
shardbus_python_test(compat binaries FULL SCRIPT binaries_test.py)
