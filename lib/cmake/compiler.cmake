# Flags that every target of the project shares, as one interface target: shardbus_flags.

if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  find_program(SHARDBUS_CCACHE ccache)
  if(SHARDBUS_CCACHE)
    # Depend mode saves a second run of the preprocessor on a cache miss.
    set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_DEPEND=1 ${SHARDBUS_CCACHE})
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

# For targets that parse options and print results: optimising CLI11 and JSON gains them nothing.
function(shardbus_compile_quickly)
  foreach(target IN LISTS ARGN)
    target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-Og>)
    # At this level GCC misreads msgpack::zone's own operator new.
    target_compile_options(${target} PRIVATE -Wno-mismatched-new-delete)
  endforeach()
endfunction()

add_library(shardbus_flags INTERFACE)
target_compile_features(shardbus_flags INTERFACE cxx_std_20)
# msgpack must be seen with the same settings by every translation unit, ours and the user's.
target_compile_definitions(shardbus_flags INTERFACE MSGPACK_NO_BOOST)
target_compile_options(shardbus_flags INTERFACE -Wall -Wextra -Wpedantic -Wshadow -Wconversion)
if(SHARDBUS_WERROR)
  target_compile_options(shardbus_flags INTERFACE -Werror)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # GCC 12 reports false overlaps inside std::string operator+ (GCC bug 105651).
  target_compile_options(shardbus_flags INTERFACE $<$<COMPILE_LANGUAGE:CXX>:-Wno-restrict>)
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
  # Instrumented code confuses flow analysis, so its guess at uninitialised reads is noise here.
  target_compile_options(shardbus_flags INTERFACE ${sanitizer_flags} -fno-omit-frame-pointer
                         -Wno-maybe-uninitialized)
  target_link_options(shardbus_flags INTERFACE ${sanitizer_flags})
  if(SHARDBUS_SANITIZER STREQUAL "thread" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    target_compile_options(shardbus_flags INTERFACE -Wno-tsan)
  endif()
endif()
