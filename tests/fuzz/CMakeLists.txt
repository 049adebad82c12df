# The corpus is replayed under the sanitizers, which see what a parser does wrong, and by --full.
# tests/run --full also fuzzes, with libFuzzer. That needs clang, which need not be the compiler of
# everything else, so each is built by a command of its own.

if(NOT SHARDBUS_SANITIZER)
  set(replay_when FULL)
endif()

set(SHARDBUS_FUZZ_COMPILER clang++-22 CACHE STRING "A compiler that has libFuzzer")

add_library(fuzz_replay OBJECT replay_main.cpp fuzz.cpp)
shardbus_test_settings(fuzz_replay)
shardbus_compile_as_test(fuzz_replay)

# shardbus_fuzz(<name> LIBRARY <files in lib> ... [SOURCES ...] [OPTIONS <of build_fuzz.py> ...]
#               [VECTORS])
#
# Registers <name>_fuzz.cpp twice: fuzz.<name>_corpus links it to the library, and fuzz.<name>
# compiles it with only the files in LIBRARY. VECTORS: the conformance vectors are seeds too.
function(shardbus_fuzz name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "VECTORS" "" "LIBRARY;SOURCES;OPTIONS")
  set(sources ${name}_fuzz.cpp ${arg_SOURCES})
  set(run ${SHARDBUS_PYTHON} run_fuzz.py --work ${CMAKE_CURRENT_BINARY_DIR}/${name})
  if(arg_VECTORS)
    list(APPEND run --vectors ${PROJECT_SOURCE_DIR}/tests/vectors)
  endif()

  add_executable(replay_${name} ${sources} $<TARGET_OBJECTS:fuzz_replay>)
  shardbus_test_settings(replay_${name})
  shardbus_compile_as_test(replay_${name})
  shardbus_command_test(fuzz ${name}_corpus ${replay_when} NEEDS replay_${name}
                        COMMAND ${run} --program $<TARGET_FILE:replay_${name}> replay ${name})

  set(program ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/fuzz_${name})
  list(APPEND sources fuzz.cpp)
  list(TRANSFORM sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  list(TRANSFORM arg_LIBRARY PREPEND ${PROJECT_SOURCE_DIR}/lib/)
  add_custom_command(
    OUTPUT ${program} DEPFILE ${program}.d DEPENDS build_fuzz.py ${sources} ${arg_LIBRARY}
    COMMAND ${CMAKE_COMMAND} -E make_directory ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
    COMMAND ${SHARDBUS_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/build_fuzz.py
            --compiler ${SHARDBUS_FUZZ_COMPILER} --output ${program} ${arg_OPTIONS}
            --include ${PROJECT_SOURCE_DIR}/include --include ${PROJECT_SOURCE_DIR}/lib
            --include ${PROJECT_SOURCE_DIR}/tests ${arg_LIBRARY} ${sources}
    VERBATIM)
  add_custom_target(fuzz_${name} DEPENDS ${program})
  shardbus_command_test(fuzz ${name} FULL BUSY COST 20 NEEDS fuzz_${name}
                        COMMAND ${run} --program ${program} fuzz ${name})
  set_tests_properties(fuzz.${name} fuzz.${name}_corpus PROPERTIES RESOURCE_LOCK ${name}_corpus)
endfunction()

file(GLOB wire CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR}/lib
     ${PROJECT_SOURCE_DIR}/lib/wire/*.cpp)
list(APPEND wire base/errors.cpp base/hash.cpp base/model/partition.cpp)
shardbus_fuzz(decode VECTORS SOURCES ../support/wire_recode.cpp LIBRARY ${wire})
shardbus_fuzz(handshake VECTORS LIBRARY ${wire})
shardbus_fuzz(remember LIBRARY store/checksum.cpp store/remember_format.cpp
              OPTIONS --define SHARDBUS_WITH_ZLIB --library z)
shardbus_fuzz(access
              LIBRARY security/access_file.cpp security/certificate.cpp security/key_text.cpp
                      wire/text.cpp
              OPTIONS --define SHARDBUS_WITH_TOML --define NDEBUG)

# libshardbus-http does not export these.
set(gateway gateway/from_json.cpp gateway/origins.cpp gateway/query.cpp gateway/to_json.cpp
    server/message.cpp text.cpp)
list(TRANSFORM gateway PREPEND ../../lib/http/)
shardbus_fuzz(gateway SOURCES ${gateway}
              LIBRARY base/errors.cpp json/packer.cpp json/writer.cpp transport/endpoint.cpp
                      transport/ip_address.cpp wire/text.cpp api/condition_text.cpp)
