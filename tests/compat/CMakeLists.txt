# The compatibility gate: see README.md.

# Built like a user's program, from the public headers and the shared library.
add_executable(compat_api v0_1/api.cpp)
target_link_libraries(compat_api PRIVATE shardbus_flags shardbus::shardbus)
target_compile_options(compat_api PRIVATE -O0)
shardbus_command_test(compat api COMMAND compat_api NEEDS compat_api)

set(programs shardbusd shardbusctl)
foreach(name IN ITEMS ctl daemon python wire)
  shardbus_python_test(compat ${name} SCRIPT v0_1/${name}_test.py NEEDS ${programs})
endforeach()
shardbus_python_test(compat bench SCRIPT v0_1/bench_test.py NEEDS ${programs} shardbus-floor)
shardbus_python_test(compat help_defaults SCRIPT help_defaults_test.py NEEDS shardbusctl)
shardbus_python_test(compat frozen SCRIPT frozen_test.py)

# The first of these to run builds the released broker, hence the long timeout.
foreach(name IN ITEMS mixed_versions upgrade)
  shardbus_python_test(compat ${name} FULL SCRIPT ${name}_test.py TIMEOUT 1800 NEEDS ${programs})
endforeach()
