# Unit tests mirror lib: tests/unit/core/region/region_test.cpp tests lib/core/region/region.cpp.
# A new file in one of these folders becomes part of its program.

function(shardbus_unit_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "FOLDERS;WITH")
  list(TRANSFORM arg_FOLDERS APPEND /*_test.cpp)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${arg_FOLDERS})
  shardbus_test(unit ${name} ${arg_WITH} SOURCES ${sources})
endfunction()

shardbus_unit_test(core FOLDERS core WITH BUSY LONG Indirect.SurvivorsOfFour*)
shardbus_unit_test(base FOLDERS api base json transport wire
                   WITH SOURCES ../support/wire_recode.cpp)
shardbus_unit_test(runtime FOLDERS client runtime)
if(SHARDBUS_BUILD_TOOLS)
  shardbus_unit_test(bin FOLDERS bin WITH LIBS shardbus_builtin_types shardbus_config shardbus_load
                                               shardbus_render shardbus_tools)
endif()
