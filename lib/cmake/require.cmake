# Checks for third-party software. Everything that is missing is reported in one message.

# shardbus_missing(<name> <Debian package>)
function(shardbus_missing name package)
  set_property(GLOBAL APPEND_STRING PROPERTY SHARDBUS_MISSING
               "  ${name} (Debian package: ${package})\n")
endfunction()

# shardbus_require_package(<CMake package> <Debian package>)
function(shardbus_require_package name package)
  find_package(${name} QUIET)
  if(NOT ${name}_FOUND)
    shardbus_missing(${name} ${package})
  endif()
endfunction()

# shardbus_require_header(<cache variable for its folder> <header> <name> <Debian package>)
function(shardbus_require_header variable header name package)
  find_path(${variable} ${header} DOC "Folder that contains ${header}")
  if(NOT EXISTS "${${variable}}/${header}")
    shardbus_missing("${name}: ${header}" ${package})
  endif()
endfunction()

# shardbus_optional_library(<NAME> <pkg-config module> <header> <Debian package>)
#
# Defines the option SHARDBUS_WITH_<NAME>. Sets SHARDBUS_<NAME>_TARGET if the library is used.
function(shardbus_optional_library name module header package)
  set(SHARDBUS_WITH_${name} AUTO CACHE STRING "Use ${module}: ON, OFF or AUTO (if installed)")
  string(TOUPPER "${SHARDBUS_WITH_${name}}" wanted)
  if(NOT wanted OR NOT PKG_CONFIG_FOUND)
    return()
  endif()
  pkg_check_modules(${module} QUIET ${module})
  find_path(shardbus_header_folder ${header} HINTS ${${module}_INCLUDE_DIRS} NO_CACHE)
  if(${module}_FOUND AND shardbus_header_folder)
    shardbus_dependency(PkgConfig::${module} PC ${module} SHARED)
    set(SHARDBUS_${name}_TARGET PkgConfig::${module} PARENT_SCOPE)
  elseif(wanted STREQUAL "AUTO" AND NOT SHARDBUS_BUILD_TESTS)
    message(STATUS "shardbus: building without ${module} (Debian package: ${package})")
  else()
    shardbus_missing(${module} ${package})
  endif()
endfunction()

# Defines the option SHARDBUS_WITH_HTTP. Sets SHARDBUS_HTTP if libshardbus-http is built.
function(shardbus_optional_http)
  set(default OFF)  # for a project that embeds this one
  if(PROJECT_IS_TOP_LEVEL)
    set(default AUTO)
  endif()
  set(SHARDBUS_WITH_HTTP ${default} CACHE STRING "Build libshardbus-http: ON, OFF or AUTO")
  string(TOUPPER "${SHARDBUS_WITH_HTTP}" wanted)
  if(NOT wanted OR NOT PKG_CONFIG_FOUND)
    return()
  endif()
  # Later releases of cpp-httplib change the stream interface that lib/http/protocol.cpp implements.
  pkg_check_modules(shardbus_http_deps QUIET GLOBAL IMPORTED_TARGET "cpp-httplib<0.15"
                    prometheus-cpp-core)
  find_path(SHARDBUS_JSON_INCLUDE_DIR nlohmann/json.hpp)
  find_path(SHARDBUS_PROTOZERO_INCLUDE_DIR protozero/pbf_writer.hpp)
  set(packages "libcpp-httplib-dev prometheus-cpp-dev nlohmann-json3-dev libprotozero-dev")
  if(shardbus_http_deps_FOUND AND SHARDBUS_JSON_INCLUDE_DIR AND SHARDBUS_PROTOZERO_INCLUDE_DIR)
    set(SHARDBUS_HTTP ON PARENT_SCOPE)
  elseif(wanted STREQUAL "AUTO" AND NOT SHARDBUS_BUILD_TESTS)
    message(STATUS "shardbus: building without libshardbus-http (Debian packages: ${packages})")
  else()
    shardbus_missing("cpp-httplib before 0.15, prometheus-cpp, nlohmann-json, protozero"
                     ${packages})
  endif()
endfunction()

function(shardbus_stop_if_missing)
  get_property(missing GLOBAL PROPERTY SHARDBUS_MISSING)
  if(missing)
    message(FATAL_ERROR "shardbus needs these dependencies, which were not found:\n${missing}"
                        "Install them, or add their prefix to CMAKE_PREFIX_PATH.")
  endif()
endfunction()
