# The language packages against real brokers. The first test of a language builds its runner.

add_subdirectory(cpp)

set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
file(GLOB languages CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */language.py)
list(TRANSFORM languages REPLACE "/.*" "")

foreach(name IN LISTS languages)
  set(only ARGS --language ${name})
  set(runner "")
  if(name STREQUAL "cpp")
    set(runner NEEDS conformance_runner)
  endif()
  shardbus_python_test(conformance ${name} SCRIPT scenarios_test.py ${only} ${runner} COST 80)
  shardbus_python_test(conformance ${name}_model SCRIPT model_test.py ${only} ${runner} COST 20)
  foreach(part IN ITEMS matrix crashes install)
    shardbus_python_test(conformance ${name}_${part} SCRIPT ${part}_test.py ${only} FULL
                         NEEDS conformance_runner)
  endforeach()
endforeach()
shardbus_python_test(conformance typescript_package SCRIPT typescript_test.py)
shardbus_python_test(conformance values SCRIPT values_test.py NEEDS conformance_runner COST 20)
shardbus_python_test(conformance calls SCRIPT calls_test.py controls_test.py keep_test.py COST 60)
shardbus_python_test(conformance workers SCRIPT reads_test.py redelivered_test.py workers_test.py
                     COST 60)
shardbus_python_test(conformance queries SCRIPT queries_test.py COST 20)
shardbus_python_test(conformance drop SCRIPT drop_test.py COST 20)
shardbus_python_test(conformance backlog SCRIPT backlog_test.py COST 60)
shardbus_python_test(conformance delivery SCRIPT close_test.py enqueue_test.py moving_test.py
                     NEEDS conformance_runner COST 30)
shardbus_python_test(conformance codecs REST *_values_test.py COST 30)
shardbus_python_test(conformance go_package SCRIPT go_test.py FULL)
shardbus_python_test(conformance java_guest SCRIPT java_guest_test.py FULL)
