# The language packages against real brokers. The first test of a language builds its runner.

add_subdirectory(cpp)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
file(GLOB languages CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */language.py)
list(TRANSFORM languages REPLACE "/.*" "")

shardbus_python_test(conformance error_tables SCRIPT sources_test.py ARGS -k error_tables SLOTS 1)
shardbus_python_test(conformance node_js SCRIPT node_js_test.py SLOTS 1)
foreach(name IN LISTS languages)
  set(only ARGS --language ${name})
  set(runner "")
  if(name STREQUAL "cpp")
    set(runner NEEDS conformance_runner)
  endif()
  shardbus_python_test(conformance ${name} SCRIPT scenarios_test.py ${only} ${runner}
                       TIMEOUT 900 SLOTS 1 COST 15)
  # Alone, because on a fresh machine it compiles the language's tools on every core.
  shardbus_python_test(conformance ${name}_sources SCRIPT sources_test.py ${only} -k linter
                       TIMEOUT 900 SLOTS 4)
  foreach(part IN ITEMS matrix crashes install)
    shardbus_python_test(conformance ${name}_${part} SCRIPT ${part}_test.py ${only}
                         TIMEOUT 1800 FULL NEEDS conformance_runner)
  endforeach()
endforeach()
shardbus_python_test(conformance typescript_package SCRIPT typescript_test.py TIMEOUT 900 SLOTS 1)
shardbus_python_test(conformance go_package SCRIPT go_test.py TIMEOUT 1800 FULL)
