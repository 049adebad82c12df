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

# shardbus_left_out(<component> <reason>)
function(shardbus_left_out component reason)
  set(level STATUS)
  if(PROJECT_IS_TOP_LEVEL)
    set(level NOTICE)  # goes to stderr, which bin/quickstart shows
  endif()
  message(${level} "shardbus: building without ${component}: ${reason}")
endfunction()

# shardbus_wanted(<NAME> <component>): sets `wanted` to SHARDBUS_WITH_<NAME>, and empties `lacking`.
macro(shardbus_wanted name component)
  string(TOUPPER "${SHARDBUS_WITH_${name}}" wanted)
  set(lacking "")
  if(NOT wanted)
    shardbus_left_out("${component}" "SHARDBUS_WITH_${name} is ${wanted}")
  endif()
endmacro()

# shardbus_lacks(<component> <what it wants> <Debian package>): reads `wanted`, sets `lacking`.
macro(shardbus_lacks component what package)
  set(lacking ON PARENT_SCOPE)
  if(wanted STREQUAL "AUTO" AND NOT SHARDBUS_BUILD_TESTS)
    shardbus_left_out("${component}" "wanted ${what} (Debian package: ${package})")
  else()
    shardbus_missing("for ${component}: ${what}" ${package})
  endif()
endmacro()

# shardbus_want_module(<component> <pkg-config module> <Debian package> [<oldest version>])
function(shardbus_want_module component module package)
  unset(shardbus_probe_FOUND CACHE)  # or an upgrade would go unnoticed
  pkg_check_modules(shardbus_probe QUIET ${module})
  set(what "${module} of any version")
  if(ARGN)
    set(what "${module} ${ARGN} or later")
  endif()
  if(NOT shardbus_probe_FOUND)
    shardbus_lacks("${component}" "${what}, found none" ${package})
  elseif(ARGN AND shardbus_probe_VERSION VERSION_LESS "${ARGN}")
    shardbus_lacks("${component}" "${what}, found ${shardbus_probe_VERSION}" ${package})
  endif()
endfunction()

# shardbus_want_header(<component> <variable> <header> <version> <Debian package> [<hint> ...])
function(shardbus_want_header component variable header version package)
  find_path(${variable} ${header} HINTS ${ARGN})
  if(NOT ${variable})
    shardbus_lacks("${component}" "${header} of ${version}, found none" ${package})
  endif()
endfunction()

# shardbus_optional_library(<NAME> <component> <pkg-config module> <header> <Debian package>
#                           [<oldest version>])
#
# Defines the option SHARDBUS_WITH_<NAME>. Sets SHARDBUS_<NAME>_TARGET if the library is used.
function(shardbus_optional_library name component module header package)
  set(SHARDBUS_WITH_${name} AUTO CACHE STRING "Use ${module}: ON, OFF or AUTO (if installed)")
  shardbus_wanted(${name} "${component}")
  if(NOT wanted OR NOT PKG_CONFIG_FOUND)
    return()
  endif()
  shardbus_want_module("${component}" ${module} ${package} ${ARGN})
  if(NOT lacking)
    shardbus_want_header("${component}" SHARDBUS_${name}_INCLUDE_DIR ${header}
                         "version ${shardbus_probe_VERSION}" ${package}
                         ${shardbus_probe_INCLUDE_DIRS})
  endif()
  if(NOT lacking)
    shardbus_dependency(PkgConfig::${module} PC ${module} SHARED)
    set(SHARDBUS_${name}_TARGET PkgConfig::${module} PARENT_SCOPE)
  endif()
endfunction()

# Defines the option SHARDBUS_WITH_HTTP. Sets SHARDBUS_HTTP if libshardbus-http is built.
function(shardbus_optional_http)
  set(default OFF)  # for a project that embeds this one
  if(PROJECT_IS_TOP_LEVEL)
    set(default AUTO)
  endif()
  set(SHARDBUS_WITH_HTTP ${default} CACHE STRING "Build libshardbus-http: ON, OFF or AUTO")
  set(http "libshardbus-http (gateway, console, metrics, span export)")
  shardbus_wanted(HTTP "${http}")
  if(NOT wanted OR NOT PKG_CONFIG_FOUND)
    return()
  endif()
  shardbus_want_module("${http}" libmicrohttpd libmicrohttpd-dev 0.9.75)
  shardbus_want_module("${http}" gnutls libgnutls28-dev)
  shardbus_want_module("${http}" libcurl libcurl4-openssl-dev 7.66)
  shardbus_want_module("${http}" zlib zlib1g-dev)
  shardbus_want_module("${http}" prometheus-cpp-core prometheus-cpp-dev)
  shardbus_want_header("${http}" SHARDBUS_JSON_INCLUDE_DIR nlohmann/json.hpp "version 3"
                       nlohmann-json3-dev)
  shardbus_want_header("${http}" SHARDBUS_PROTOZERO_INCLUDE_DIR protozero/pbf_writer.hpp "version 1"
                       libprotozero-dev)
  if(NOT lacking)
    pkg_check_modules(shardbus_http_deps REQUIRED QUIET GLOBAL IMPORTED_TARGET libmicrohttpd gnutls
                      libcurl zlib prometheus-cpp-core)
    set(SHARDBUS_HTTP ON PARENT_SCOPE)
  endif()
endfunction()

# Defines the option SHARDBUS_WITH_TOML. Sets SHARDBUS_TOML if the library can read access files.
function(shardbus_optional_toml)
  set(SHARDBUS_WITH_TOML AUTO CACHE STRING "Read access files: ON, OFF or AUTO (if installed)")
  shardbus_wanted(TOML "access files")
  if(NOT wanted)
    return()
  endif()
  shardbus_want_header("access files" SHARDBUS_TOML_INCLUDE_DIR toml++/toml.h "version 3"
                       libtomlplusplus-dev)
  if(NOT lacking)
    set(SHARDBUS_TOML ON PARENT_SCOPE)
  endif()
endfunction()

function(shardbus_stop_if_missing)
  get_property(missing GLOBAL PROPERTY SHARDBUS_MISSING)
  if(missing)
    message(FATAL_ERROR "shardbus needs these dependencies, which were not found:\n${missing}"
                        "Install them, or add their prefix to CMAKE_PREFIX_PATH.")
  endif()
endfunction()
