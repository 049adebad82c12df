# Flags that every target of the project shares, as one interface target: shardbus_flags.

set(oldest_GNU 16)
set(oldest_Clang 22)
if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS "${oldest_${CMAKE_CXX_COMPILER_ID}}")
  message(FATAL_ERROR "${CMAKE_CXX_COMPILER} is version ${CMAKE_CXX_COMPILER_VERSION}, but "
          "shardbus needs GCC ${oldest_GNU} or Clang ${oldest_Clang}. Set CXX, and use a new "
          "build folder.")
endif()

if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  find_program(SHARDBUS_CCACHE ccache)
  if(SHARDBUS_CCACHE)
    # Depend mode saves a second run of the preprocessor on a cache miss. Without the sloppiness,
    # ccache keeps nothing that uses a precompiled header.
    set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_DEPEND=1 CCACHE_SLOPPINESS=pch_defines,time_macros
        ${SHARDBUS_CCACHE})
  endif()
endif()

# Compiles all sources of a target as one unit, so that headers are parsed and templates are
# instantiated once. Names in anonymous namespaces must then be unique within the target.
function(shardbus_unity target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD ${SHARDBUS_UNITY_BUILD}
                        UNITY_BUILD_BATCH_SIZE 0)
  # GCC takes the included sources for headers.
  target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
endfunction()

# shardbus_precompile(<target> <set> [OPTIONS <compiler option> ...] [HEADERS <header> ...]
#                     [LIBS <the libraries of HEADERS> ...])
#
# Compiles the target with these options and a precompiled header of the standard library, msgpack
# and HEADERS, which saves about two seconds for each unit. All targets of a set share one header,
# and must give the same arguments: GCC stores its optimisation level in it.
function(shardbus_precompile target set)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" "OPTIONS;HEADERS;LIBS")
  target_compile_options(${target} PRIVATE ${arg_OPTIONS})
  if(NOT PROJECT_IS_TOP_LEVEL OR NOT SHARDBUS_UNITY_BUILD OR SHARDBUS_PROFILE_GUIDED)
    return()
  endif()
  set(owner shardbus_${set}_headers)
  if(NOT TARGET ${owner})
    # CMake precompiles a header only for a target that has a source.
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/precompiled.cxx CONTENT "")
    add_library(${owner} OBJECT ${PROJECT_BINARY_DIR}/precompiled.cxx)
    target_link_libraries(${owner} PRIVATE shardbus_flags ${arg_LIBS})
    target_include_directories(${owner} PRIVATE ${PROJECT_SOURCE_DIR}/include)
    target_compile_options(${owner} PRIVATE ${arg_OPTIONS})
    target_precompile_headers(${owner} PRIVATE <algorithm> <chrono> <condition_variable> <deque>
                              <filesystem> <functional> <map> <memory> <msgpack.hpp> <mutex>
                              <optional> <set> <span> <thread> <variant> ${arg_HEADERS})
  endif()
  target_link_libraries(${target} PRIVATE ${arg_LIBS})
  # An executable would get -fPIE, which does not match the header.
  target_compile_options(${target} PRIVATE -fPIC)
  target_precompile_headers(${target} REUSE_FROM ${owner})
endfunction()

# For targets that parse options and print results: optimising CLI11 and JSON gains them nothing.
function(shardbus_compile_quickly)
  set(level $<$<OR:$<CONFIG:Release>,$<BOOL:${SHARDBUS_SANITIZER}>>:-Og>)
  foreach(target IN LISTS ARGN)
    # At this level GCC misreads msgpack::zone's own operator new.
    shardbus_precompile(${target} quick OPTIONS ${level} -Wno-mismatched-new-delete)
  endforeach()
endfunction()

add_library(shardbus_flags INTERFACE)
target_compile_features(shardbus_flags INTERFACE cxx_std_23)
# msgpack must be seen with the same settings by every translation unit, ours and the user's.
target_compile_definitions(shardbus_flags INTERFACE MSGPACK_NO_BOOST)
target_compile_options(shardbus_flags INTERFACE -Wall -Wextra -Wpedantic -Wshadow -Wconversion)
if(SHARDBUS_WERROR)
  target_compile_options(shardbus_flags INTERFACE -Werror)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  if(PROJECT_IS_TOP_LEVEL)
    # GCC collects its garbage only above 1 GiB, which most units never reach.
    target_compile_options(shardbus_flags INTERFACE --param=ggc-min-heapsize=1048576)
  endif()
else()
  # Clang counts it as part of -Wconversion; GCC does not.
  target_compile_options(shardbus_flags INTERFACE -Wno-sign-conversion)
endif()

if(SHARDBUS_SANITIZER STREQUAL "address")
  set(sanitizer_flags -fsanitize=address,undefined -fno-sanitize-recover=all)
elseif(SHARDBUS_SANITIZER STREQUAL "thread")
  set(sanitizer_flags -fsanitize=thread)
elseif(SHARDBUS_SANITIZER)
  message(FATAL_ERROR "SHARDBUS_SANITIZER is '${SHARDBUS_SANITIZER}'; use '', address or thread")
endif()
if(SHARDBUS_SANITIZER)
  # Instrumented code confuses flow analysis, so its guesses at bad reads are noise here.
  target_compile_options(shardbus_flags INTERFACE ${sanitizer_flags} -fno-omit-frame-pointer
                         -Wno-maybe-uninitialized -Wno-array-bounds
                         $<$<COMPILE_LANGUAGE:CXX>:-Wno-mismatched-new-delete>)
  target_link_options(shardbus_flags INTERFACE ${sanitizer_flags})
  if(SHARDBUS_SANITIZER STREQUAL "thread" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(shardbus_flags INTERFACE -Wno-tsan)
  endif()
endif()
