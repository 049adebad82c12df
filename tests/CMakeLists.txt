# Every folder here with a CMakeLists.txt is a level of tests, and its name is the ctest label.
# `tests/run` counts single cases from the reports that the functions below ask for.

set(SHARDBUS_PYTHON ${PROJECT_SOURCE_DIR}/build/python/bin/python CACHE FILEPATH
    "A Python with the packages of requirements.txt and bin/lib/requirements.txt")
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
#   NEEDS ...   targets that tests/run builds first
#   FULL        only with tests/run --full
#   BUSY        it only computes, so it runs at a low priority and does not delay real clusters
#   ALONE       it measures speed or needs all cores, so nothing runs beside it. Only for FULL
#   COST s      about how long it takes, if above 10 s. ctest starts the longest tests first, and
#               has no timings of its own in a new build folder
set(test_flags FULL BUSY ALONE)

# Called by the functions below, whose arg_ variables it reads.
function(shardbus_register_test label name)
  if(arg_ALONE AND NOT arg_FULL)
    message(FATAL_ERROR "${label}.${name}: ALONE would stall the default run; add FULL")
  endif()
  set(command ${ARGN})
  # Under a sanitizer the cores are never idle, so a low priority would starve it.
  if(arg_BUSY AND NOT SHARDBUS_SANITIZER)
    list(PREPEND command nice -n 15)
  endif()
  set(test ${label}.${name})
  add_test(NAME ${test} COMMAND ${command} WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(${test} PROPERTIES LABELS ${label} RUN_SERIAL ${arg_ALONE}
                       ENVIRONMENT "${SHARDBUS_TEST_ENVIRONMENT}")
  set_property(TEST ${test} APPEND PROPERTY ENVIRONMENT
               GTEST_OUTPUT=xml:${SHARDBUS_TEST_REPORTS}/${test}.xml)
  if(arg_COST)
    set_tests_properties(${test} PROPERTIES COST ${arg_COST})
  endif()
  string(JOIN " " line ${test} $<IF:$<BOOL:${arg_FULL}>,full,always> ${arg_NEEDS})
  set_property(GLOBAL APPEND_STRING PROPERTY SHARDBUS_TEST_MANIFEST "${line}\n")
endfunction()

# Test code is not optimised; the library under it is.
function(shardbus_compile_as_test target)
  shardbus_unity(${target})
  # Without optimisation GCC misreads msgpack::zone's own operator new.
  shardbus_precompile(${target} test OPTIONS -O0 -Wno-mismatched-new-delete
                      HEADERS <future> <gmock/gmock.h> <gtest/gtest.h> <random>
                              <shardbus/shardbus.hpp> LIBS GTest::gmock)
endfunction()

# The linker keeps the first copy of each template. An optimised archive therefore goes before the
# tests' own objects, or it would run their slow copies.
function(shardbus_link_first target archive)
  target_link_options(${target} PUBLIC
                      LINKER:--whole-archive,$<TARGET_FILE:${archive}>,--no-whole-archive)
endfunction()

function(shardbus_test_settings target)
  shardbus_link_first(${target} shardbus_static)
  target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR}/tests)
  target_link_libraries(${target} PRIVATE shardbus_flags shardbus_all_objects GTest::gmock
                        GTest::gtest)
endfunction()

# shardbus_test_host(<target> <source>): a program that Python tests start from SHARDBUS_BIN_DIR. It
# is built like a user's, from the public headers and the shared library.
function(shardbus_test_host target source)
  add_executable(${target} ${source})
  target_link_libraries(${target} PRIVATE shardbus::shardbus shardbus_flags)
  set_target_properties(${target} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
  shardbus_compile_quickly(${target})
endfunction()

add_library(shardbus_test_main OBJECT support/gtest_main.cpp)
target_link_libraries(shardbus_test_main PRIVATE shardbus_flags)
shardbus_compile_as_test(shardbus_test_main)

# shardbus_test(<label> <name> SOURCES ... [PROGRAM target] [LONG pattern ...] [LIBS ...]
#               [OPTIMISED])
#
# Adds GoogleTest sources to a program, by default <label>_<name>, and registers the ctest entry
# <label>.<name>, which runs the program's cases of this folder. A program is compiled as one unit,
# because most of the time goes to the templates that its files share. So choose one that includes
# the same headers, and give a file a namespace of its own if names clash.
# LONG: the cases that only --full runs, as <label>.<name>_full.
# OPTIMISED: the program runs for longer than it compiles.
function(shardbus_test label name)
  cmake_parse_arguments(PARSE_ARGV 2 arg "${test_flags};OPTIMISED" "COST;PROGRAM"
                        "SOURCES;LONG;LIBS;NEEDS")
  set(target ${label}_${name})
  if(arg_PROGRAM)
    set(target ${arg_PROGRAM})
  endif()
  if(NOT TARGET ${target})
    add_executable(${target})
    shardbus_test_settings(${target})
    target_link_libraries(${target} PRIVATE shardbus_test_main)
    target_compile_definitions(${target} PRIVATE SHARDBUS_TESTS="${PROJECT_SOURCE_DIR}/tests")
    if(arg_OPTIMISED)
      shardbus_unity(${target})
      shardbus_compile_quickly(${target})
    else()
      shardbus_compile_as_test(${target})
    endif()
  endif()
  target_sources(${target} PRIVATE ${arg_SOURCES})
  target_link_libraries(${target} PRIVATE ${arg_LIBS})
  list(APPEND arg_NEEDS ${target})
  set(command $<TARGET_FILE:${target}> --label=${label})
  list(JOIN arg_LONG : long)
  shardbus_register_test(${label} ${name} ${command} --gtest_filter=-${long})
  if(long)
    set(arg_FULL TRUE)
    shardbus_register_test(${label} ${name}_full ${command} --gtest_filter=${long})
  endif()
endfunction()

# shardbus_python_test(<label> <name> SCRIPT f.py ... [REST glob] [ARGS ...])
#
# Runs pytest files in one process. They find programs in SHARDBUS_BIN_DIR and files in
# SHARDBUS_SOURCE_DIR, and also need the targets in SHARDBUS_SCRIPT_NEEDS, which a folder sets for
# all its scripts. Without --full, tests/run leaves out the cases with pytest.mark.full.
# REST: the files that match and that no earlier test of the folder has named.
function(shardbus_python_test label name)
  cmake_parse_arguments(PARSE_ARGV 2 arg "${test_flags}" "COST;REST" "SCRIPT;ARGS;NEEDS")
  if(arg_REST)
    file(GLOB rest CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${arg_REST})
    get_directory_property(named SHARDBUS_NAMED_SCRIPTS)
    list(REMOVE_ITEM rest ${named} "")
    list(APPEND arg_SCRIPT ${rest})
  endif()
  if(NOT arg_SCRIPT)
    message(FATAL_ERROR "${label}.${name} has no script, so pytest would run the whole folder")
  endif()
  set_property(DIRECTORY APPEND PROPERTY SHARDBUS_NAMED_SCRIPTS ${arg_SCRIPT})
  list(APPEND arg_NEEDS ${SHARDBUS_SCRIPT_NEEDS})
  shardbus_register_test(${label} ${name} ${SHARDBUS_PYTHON} -m pytest -q -p no:cacheprovider
                         --junitxml=${SHARDBUS_TEST_REPORTS}/${label}.${name}.xml ${arg_SCRIPT}
                         ${arg_ARGS})
endfunction()

# shardbus_command_test(<label> <name> COMMAND ...): any program or target; exit code 0 passes.
function(shardbus_command_test label name)
  cmake_parse_arguments(PARSE_ARGV 2 arg "${test_flags}" COST "COMMAND;NEEDS")
  list(POP_FRONT arg_COMMAND program)
  if(TARGET ${program})
    list(APPEND arg_NEEDS ${program})
    set(program $<TARGET_FILE:${program}>)
  endif()
  shardbus_register_test(${label} ${name} ${program} ${arg_COMMAND})
endfunction()

file(GLOB levels CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/CMakeLists.txt)
foreach(level IN LISTS levels)
  cmake_path(GET level PARENT_PATH folder)
  add_subdirectory(${folder})
endforeach()

get_property(manifest GLOBAL PROPERTY SHARDBUS_TEST_MANIFEST)
file(GENERATE OUTPUT manifest.txt CONTENT "${manifest}")
