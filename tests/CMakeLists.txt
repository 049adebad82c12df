# Every folder here with a CMakeLists.txt is a level of tests, and its name is the ctest label.
# `tests/run` counts single cases from the reports that the functions below ask for.

set(SHARDBUS_PYTHON /usr/bin/python3 CACHE FILEPATH
    "Python of the system: the one that Debian's python3-zmq and python3-pytest belong to")
set(SHARDBUS_TEST_REPORTS ${CMAKE_BINARY_DIR}/test-reports)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/bin)
set(SHARDBUS_TSAN_KNOWN ${PROJECT_SOURCE_DIR}/tests/support/tsan.supp)
# Tests measure the memory of processes: what is freed must not stay resident for long.
set(SHARDBUS_ASAN_MEMORY quarantine_size_mb=8:allocator_release_to_os_interval_ms=100)
set(SHARDBUS_TEST_ENVIRONMENT
    SHARDBUS_BIN_DIR=${CMAKE_BINARY_DIR}/bin
    SHARDBUS_LIB_DIR=${CMAKE_BINARY_DIR}/lib
    SHARDBUS_BUILD_DIR=${CMAKE_BINARY_DIR}
    SHARDBUS_SOURCE_DIR=${PROJECT_SOURCE_DIR}
    SHARDBUS_SANITIZER=${SHARDBUS_SANITIZER}
    # Hundreds of Python processes share their bytecode, outside the source tree.
    PYTHONPYCACHEPREFIX=${CMAKE_BINARY_DIR}/pycache
    PYTHONDONTWRITEBYTECODE=
    ASAN_OPTIONS=detect_stack_use_after_return=1:${SHARDBUS_ASAN_MEMORY}
    UBSAN_OPTIONS=print_stacktrace=1
    TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1:suppressions=${SHARDBUS_TSAN_KNOWN})

# Options of all three kinds of test:
#   TIMEOUT s   default 120
#   NEEDS ...   targets that tests/run builds first
#   FULL        only with tests/run --full
#   SLOTS n     its share of the four that tests/run has: 1 uses up to about half a core,
#               2 (default) keeps a core busy, 4 runs alone because it asserts on time or uses two
#               cores
#   COST s      about how long it takes, if above 10 s. ctest starts the longest tests first, and
#               has no timings of its own in a new build folder
macro(shardbus_register_test label name)
  if(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 120)
  endif()
  if(NOT arg_SLOTS OR (SHARDBUS_SANITIZER AND arg_SLOTS EQUAL 1))
    set(arg_SLOTS 2)
  endif()
  if(arg_SLOTS EQUAL 4)
    set(arg_COST 1000)  # first: later, all four slots are free only when everything else has ended
  endif()
  if(arg_COST)
    set_tests_properties(${label}.${name} PROPERTIES COST ${arg_COST})
  endif()
  if(SHARDBUS_SANITIZER)
    math(EXPR arg_TIMEOUT "${arg_TIMEOUT} * 5")  # about what the sanitizers cost
  endif()
  set_tests_properties(${label}.${name} PROPERTIES LABELS ${label} TIMEOUT ${arg_TIMEOUT}
                       PROCESSORS ${arg_SLOTS} ENVIRONMENT "${SHARDBUS_TEST_ENVIRONMENT};${ARGN}")
  string(JOIN " " line ${label}.${name} $<IF:$<BOOL:${arg_FULL}>,full,always> ${arg_NEEDS})
  set_property(GLOBAL APPEND_STRING PROPERTY SHARDBUS_TEST_MANIFEST "${line}\n")
endmacro()

# Test code is not optimised and shares one precompiled header; the library under it is optimised.
# Sanitizer builds inline little, so there the library would link to the tests' slow templates.
if(NOT SHARDBUS_SANITIZER)
  set(SHARDBUS_TEST_OPTIMISATION -O0)
endif()
function(shardbus_test_settings target)
  target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR}/tests)
  target_link_libraries(${target} PRIVATE shardbus_flags shardbus_all_objects GTest::gmock
                        GTest::gtest)
endfunction()
add_executable(shardbus_test_headers support/precompiled.cpp)
shardbus_test_settings(shardbus_test_headers)
target_compile_options(shardbus_test_headers PRIVATE ${SHARDBUS_TEST_OPTIMISATION})
target_precompile_headers(shardbus_test_headers PRIVATE <gmock/gmock.h> <gtest/gtest.h>
                          <msgpack.hpp> <algorithm> <chrono> <deque> <filesystem> <functional>
                          <future> <map> <random> <set> <thread> <variant>)

# shardbus_test(<label> <name> SOURCES ... [ARGS ...] [LIBS ...] [OWN_MAIN] [OPTIMISED])
#
# A GoogleTest executable <label>_<name> and one ctest entry <label>.<name> that runs all of it:
# one process per case would cost more than the cases. OWN_MAIN: the sources bring main().
# OPTIMISED: it runs for longer than it compiles.
function(shardbus_test label name)
  cmake_parse_arguments(PARSE_ARGV 2 arg "OWN_MAIN;OPTIMISED;FULL" "TIMEOUT;SLOTS;COST"
                        "SOURCES;ARGS;LIBS;NEEDS")
  set(target ${label}_${name})
  add_executable(${target} ${arg_SOURCES})
  target_link_libraries(${target} PRIVATE ${arg_LIBS})
  shardbus_test_settings(${target})
  if(NOT arg_OPTIMISED)
    target_compile_options(${target} PRIVATE ${SHARDBUS_TEST_OPTIMISATION})
    target_precompile_headers(${target} REUSE_FROM shardbus_test_headers)
  endif()
  if(NOT arg_OWN_MAIN)
    target_link_libraries(${target} PRIVATE GTest::gtest_main)
  endif()
  add_test(NAME ${label}.${name} COMMAND ${target} ${arg_ARGS})
  list(APPEND arg_NEEDS ${target})
  shardbus_register_test(${label} ${name}
                         GTEST_OUTPUT=xml:${SHARDBUS_TEST_REPORTS}/${label}.${name}.xml)
endfunction()

# shardbus_python_test(<label> <name> SCRIPT f.py [ARGS ...])
#
# Runs a pytest file, which finds programs in SHARDBUS_BIN_DIR and files in SHARDBUS_SOURCE_DIR.
# It also needs the targets in SHARDBUS_SCRIPT_NEEDS, which a folder sets for all its scripts.
function(shardbus_python_test label name)
  cmake_parse_arguments(PARSE_ARGV 2 arg "FULL" "SCRIPT;TIMEOUT;SLOTS;COST" "ARGS;NEEDS")
  add_test(NAME ${label}.${name}
           COMMAND ${SHARDBUS_PYTHON} -m pytest -q -p no:cacheprovider
                   --junitxml=${SHARDBUS_TEST_REPORTS}/${label}.${name}.xml ${arg_SCRIPT}
                   ${arg_ARGS}
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  list(APPEND arg_NEEDS ${SHARDBUS_SCRIPT_NEEDS})
  shardbus_register_test(${label} ${name})
endfunction()

# shardbus_command_test(<label> <name> COMMAND ...): any program or target; exit code 0 passes.
function(shardbus_command_test label name)
  cmake_parse_arguments(PARSE_ARGV 2 arg "FULL" "TIMEOUT;SLOTS;COST" "COMMAND;NEEDS")
  add_test(NAME ${label}.${name} COMMAND ${arg_COMMAND}
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  list(GET arg_COMMAND 0 program)
  if(TARGET ${program})
    list(APPEND arg_NEEDS ${program})
  endif()
  shardbus_register_test(${label} ${name})
endfunction()

file(GLOB levels CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/CMakeLists.txt)
foreach(level IN LISTS levels)
  cmake_path(GET level PARENT_PATH folder)
  add_subdirectory(${folder})
endforeach()

get_property(manifest GLOBAL PROPERTY SHARDBUS_TEST_MANIFEST)
file(GENERATE OUTPUT manifest.txt CONTENT "${manifest}")
