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

function(shardbus_stop_if_missing)
  get_property(missing GLOBAL PROPERTY SHARDBUS_MISSING)
  if(missing)
    message(FATAL_ERROR "shardbus needs these dependencies, which were not found:\n${missing}"
                        "Install them, or add their prefix to CMAKE_PREFIX_PATH.")
  endif()
endfunction()
