# The hot path is compiled for the way that messages take through it, which a compiler cannot see.
#
# The pgo preset compiles the HOT sources of all modules twice. The first objects count how often
# each branch is taken, while shardbus_trainer lets a client and three nodes exchange messages in
# memory (tests/bench/path) for a moment. The second ones are compiled by these counts.
#
# Who changes a source of the library waits a second for the run, and for one more compilation if it
# is a hot one. What others were compiled by stays as it was, until they change or the build begins
# anew.

include(CMakeDependentOption)
get_property(several_types GLOBAL PROPERTY GENERATOR_IS_MULTI_CONFIG)
cmake_dependent_option(SHARDBUS_PROFILE_GUIDED
  "Compile the hot path twice: by the way that messages take through it" OFF
  "CMAKE_BUILD_TYPE STREQUAL Release;NOT several_types;NOT SHARDBUS_SANITIZER;\
CMAKE_CXX_COMPILER_ID STREQUAL GNU;NOT CMAKE_CROSSCOMPILING;\
EXISTS ${PROJECT_SOURCE_DIR}/tests/bench/path/train.cpp" OFF)

# Makes the objects of a module's HOT sources.
function(shardbus_hot_objects module)
  shardbus_objects(${module}_hot SHARDBUS_OBJECT_MODULES ${ARGN})
  target_compile_options(${module}_hot PRIVATE $<$<CONFIG:Release>:-O3>)
  if(NOT SHARDBUS_PROFILE_GUIDED)
    return()
  endif()
  shardbus_objects(${module}_counted SHARDBUS_COUNTED_MODULES ${ARGN})
  # Values, of which some are addresses, would count differently each time.
  foreach(target IN ITEMS ${module}_counted ${module}_hot)
    target_compile_options(${target} PRIVATE -fno-profile-values)
    # GCC matches counts by source path, and the two unity files would have different ones.
    set_target_properties(${target} PROPERTIES UNITY_BUILD OFF)
  endforeach()
  target_compile_options(${module}_counted PRIVATE -O3 -fprofile-generate)
  # Of a function that several objects have only one counts, and what was inlined does not count by
  # itself: the compiler guesses there, and is not to warn of it.
  target_compile_options(${module}_hot PRIVATE -fprofile-use -fprofile-correction
                         -Wno-missing-profile -Wno-coverage-mismatch)
  # Tools that read the commands get one of each source, and clang has no use for GCC's counts.
  set_target_properties(${module}_hot PROPERTIES EXPORT_COMPILE_COMMANDS OFF)
  add_dependencies(${module}_hot shardbus_profile)
endfunction()

# Makes what counts. To be called when all modules are known.
function(shardbus_add_trainer)
  if(NOT SHARDBUS_PROFILE_GUIDED)
    return()
  endif()
  get_property(counted GLOBAL PROPERTY SHARDBUS_COUNTED_MODULES)
  get_property(modules GLOBAL PROPERTY SHARDBUS_OBJECT_MODULES)
  get_property(module_deps GLOBAL PROPERTY SHARDBUS_MODULE_DEPS)
  list(FILTER modules EXCLUDE REGEX "_hot$")
  set(tests ${PROJECT_SOURCE_DIR}/tests/bench)
  add_executable(shardbus_trainer ${tests}/path/cluster.cpp ${tests}/path/node.cpp
                 ${tests}/path/train.cpp)
  set_target_properties(shardbus_trainer PROPERTIES
                        RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
  target_include_directories(shardbus_trainer PRIVATE ${tests})
  target_link_libraries(shardbus_trainer PRIVATE shardbus_flags ${modules} ${counted}
                        ${module_deps} PkgConfig::libzmq Threads::Threads)
  target_link_options(shardbus_trainer PRIVATE -fprofile-generate)
  set(stamp ${CMAKE_CURRENT_BINARY_DIR}/profile.stamp)
  add_custom_command(OUTPUT ${stamp}
                     COMMAND ${CMAKE_COMMAND} -D trainer=$<TARGET_FILE:shardbus_trainer>
                             -D objects=${CMAKE_CURRENT_BINARY_DIR} -D stamp=${stamp}
                             -P ${CMAKE_CURRENT_SOURCE_DIR}/cmake/train.cmake
                     DEPENDS shardbus_trainer cmake/train.cmake
                     COMMENT "Counting which way messages take" VERBATIM)
  add_custom_target(shardbus_profile DEPENDS ${stamp})
endfunction()
