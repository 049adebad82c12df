# How a folder of lib becomes part of the library.

# shardbus_dependency(<target> PACKAGE <name> [PC <module>])   found by find_package
# shardbus_dependency(PkgConfig::<module> PC <module>)         found by pkg-config
#
# Finds a third-party library and remembers it, so that the installed shardbusConfig.cmake and
# shardbus.pc look for it too when somebody links the static library. SHARED: shardbus.pc names
# only the library itself. Debian's libpq.pc lists static dependencies that its package lacks.
function(shardbus_dependency target)
  cmake_parse_arguments(PARSE_ARGV 1 arg "SHARED" "PACKAGE;PC" "")
  if(arg_PACKAGE)
    find_package(${arg_PACKAGE} REQUIRED GLOBAL)
    set_property(GLOBAL APPEND_STRING PROPERTY SHARDBUS_FIND_CODE
                 "find_dependency(${arg_PACKAGE})\n")
  else()
    find_package(PkgConfig REQUIRED)
    pkg_check_modules(${arg_PC} REQUIRED GLOBAL IMPORTED_TARGET ${arg_PC})
    string(CONCAT find_code "find_dependency(PkgConfig)\n"
           "pkg_check_modules(${arg_PC} REQUIRED IMPORTED_TARGET ${arg_PC})\n")
    set_property(GLOBAL APPEND_STRING PROPERTY SHARDBUS_FIND_CODE "${find_code}")
  endif()
  if(arg_SHARED)
    set_property(GLOBAL APPEND PROPERTY SHARDBUS_PC_LIBS ${${arg_PC}_LDFLAGS})
  elseif(arg_PC)
    set_property(GLOBAL APPEND PROPERTY SHARDBUS_PC_REQUIRES ${arg_PC})
  endif()
  if(NOT TARGET ${target})
    message(FATAL_ERROR "shardbus_dependency: ${target} was not defined by its package")
  endif()
endfunction()

# shardbus_module(<unit> [HOT a.cpp ...] [SOURCES b.cpp ...] [STANDARD 23]
#                 [DEPS <targets named by shardbus_dependency> ...])
#
# Adds SOURCES to the object library shardbus_<unit>, which goes into both forms of the library.
# Related modules name the same unit, because the compiler spends most of its time on the headers
# and templates that they share. HOT: what every message passes; these sources form the unit `hot`,
# which a release build optimises more (profile.cmake). STANDARD: a later one, where the compiler
# has it; such a module needs a unit of its own.
function(shardbus_module unit)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "STANDARD" "HOT;SOURCES;DEPS")
  if(arg_UNPARSED_ARGUMENTS)
    message(FATAL_ERROR "shardbus_module(${unit}): write SOURCES before ${arg_UNPARSED_ARGUMENTS}")
  endif()
  if(arg_SOURCES)
    shardbus_objects(shardbus_${unit} SHARDBUS_OBJECT_MODULES ${arg_SOURCES})
  endif()
  if(arg_HOT AND arg_STANDARD)
    shardbus_hot_objects(shardbus_${unit} ${arg_HOT})
  elseif(arg_HOT)
    shardbus_hot_objects(shardbus ${arg_HOT})
  endif()
  set_property(GLOBAL APPEND PROPERTY SHARDBUS_MODULE_DEPS ${arg_DEPS})
endfunction()

# Adds sources to an object library, which the first call makes and notes in a list. Takes DEPS and
# STANDARD from shardbus_module.
function(shardbus_objects target list)
  if(NOT TARGET ${target})
    add_library(${target} OBJECT)
    shardbus_unity(${target})
    target_include_directories(${target} PUBLIC ${PROJECT_SOURCE_DIR}/include
                               ${PROJECT_SOURCE_DIR}/lib)
    target_compile_definitions(${target} PRIVATE SHARDBUS_BUILDING_LIBRARY)
    target_link_libraries(${target} PRIVATE shardbus_flags)
    set_property(GLOBAL APPEND PROPERTY ${list} ${target})
  endif()
  target_sources(${target} PRIVATE ${ARGN})
  target_link_libraries(${target} PUBLIC ${arg_DEPS})
  if(arg_STANDARD)
    set_target_properties(${target} PROPERTIES CXX_STANDARD ${arg_STANDARD}
                          CXX_STANDARD_REQUIRED OFF)
  endif()
endfunction()
