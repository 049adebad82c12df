# Every run replays the corpus. tests/run --full also fuzzes, with libFuzzer. That needs clang,
# which need not be the compiler of everything else, so each is built by a command of its own.

set(SHARDBUS_FUZZ_COMPILER clang++ CACHE STRING "A compiler that has libFuzzer")

# shardbus_fuzz(<name> VECTORS <folder> SOURCES ...)
#
# Builds fuzz_<name> and runs it for SHARDBUS_FUZZ_SECONDS with the vectors' bytes as its corpus.
set(SHARDBUS_FUZZ_SECONDS 20 CACHE STRING "How long each fuzz test runs")
function(shardbus_fuzz name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "VECTORS" "SOURCES")
  set(program ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/fuzz_${name})
  list(TRANSFORM arg_SOURCES PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/ REGEX "^[^/]")
  add_custom_command(
    OUTPUT ${program} DEPFILE ${program}.d DEPENDS ${arg_SOURCES}
    COMMAND ${CMAKE_COMMAND} -E make_directory ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
    COMMAND ${SHARDBUS_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/build_fuzz.py
            --compiler ${SHARDBUS_FUZZ_COMPILER} --output ${program}
            --include ${PROJECT_SOURCE_DIR}/include --include ${PROJECT_SOURCE_DIR}/lib
            --include ${PROJECT_SOURCE_DIR}/tests ${arg_SOURCES}
    VERBATIM)
  add_custom_target(fuzz_${name} DEPENDS ${program})
  math(EXPR timeout "${SHARDBUS_FUZZ_SECONDS} + 60")
  shardbus_command_test(fuzz ${name} TIMEOUT ${timeout} FULL NEEDS fuzz_${name}
                        COMMAND ${SHARDBUS_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/run_fuzz.py
                                --program ${program} --vectors ${arg_VECTORS}
                                --work ${CMAKE_CURRENT_BINARY_DIR}/${name}
                                --seconds ${SHARDBUS_FUZZ_SECONDS})
endfunction()

file(GLOB codec ${PROJECT_SOURCE_DIR}/lib/wire/*.cpp ${PROJECT_SOURCE_DIR}/lib/base/*.cpp)
shardbus_fuzz(decode VECTORS ${PROJECT_SOURCE_DIR}/tests/vectors
              SOURCES decode_fuzz.cpp ../support/wire_recode.cpp ${codec})

add_executable(replay_decode replay_main.cpp decode_fuzz.cpp ../support/wire_recode.cpp)
shardbus_test_settings(replay_decode)
shardbus_unity(replay_decode)
shardbus_compile_quickly(replay_decode)
shardbus_command_test(fuzz decode_corpus NEEDS replay_decode
                      COMMAND ${SHARDBUS_PYTHON} run_fuzz.py --program $<TARGET_FILE:replay_decode>
                              --vectors ${PROJECT_SOURCE_DIR}/tests/vectors
                              --work ${CMAKE_CURRENT_BINARY_DIR}/decode)
set_tests_properties(fuzz.decode fuzz.decode_corpus PROPERTIES RESOURCE_LOCK decode_corpus)
