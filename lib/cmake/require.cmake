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

function(shardbus_stop_if_missing)
  get_property(missing GLOBAL PROPERTY SHARDBUS_MISSING)
  if(missing)
    message(FATAL_ERROR "shardbus needs these dependencies, which were not found:\n${missing}"
                        "Install them, or add their prefix to CMAKE_PREFIX_PATH.")
  endif()
endfunction()
