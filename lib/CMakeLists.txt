# Every folder here with a CMakeLists.txt is a module (see cmake/module.cmake); which module may
# include which is not decided here but in tests/tidy/layers.txt.

# Raise it when a public struct or vtable changes, so that programs linked against the older library
# keep loading that one.
set(SHARDBUS_SOVERSION 7)

file(GLOB module_files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/CMakeLists.txt
     ${CMAKE_CURRENT_SOURCE_DIR}/core/*/CMakeLists.txt
     ${CMAKE_CURRENT_SOURCE_DIR}/runtime/*/CMakeLists.txt)
foreach(module_file IN LISTS module_files)
  cmake_path(GET module_file PARENT_PATH module_folder)
  add_subdirectory(${module_folder})
endforeach()

shardbus_add_trainer()

get_property(modules GLOBAL PROPERTY SHARDBUS_OBJECT_MODULES)
# No message passes these units, so they are optimised less. They are linked last, because the
# linker keeps the first copy of each template.
foreach(unit IN ITEMS shardbus_control shardbus_admin shardbus_access_file shardbus_release)
  target_compile_options(${unit} PRIVATE $<$<CONFIG:Release>:-O1>)
  list(REMOVE_ITEM modules ${unit})
  list(APPEND modules ${unit})
endforeach()
get_property(module_deps GLOBAL PROPERTY SHARDBUS_MODULE_DEPS)
list(REMOVE_DUPLICATES module_deps)
list(TRANSFORM modules REPLACE "(.+)" "$<TARGET_OBJECTS:\\1>" OUTPUT_VARIABLE objects)

# The two forms differ only in how they are linked: one list of objects, one set of properties.
foreach(form IN ITEMS shared static)
  string(TOUPPER ${form} kind)
  if(form STREQUAL "shared")
    set(target shardbus)
    set(exported shardbus)
  else()
    set(target shardbus_static)
    set(exported static)
  endif()
  add_library(${target} ${kind} ${objects})
  add_library(shardbus::${exported} ALIAS ${target})
  set_target_properties(${target} PROPERTIES OUTPUT_NAME shardbus EXPORT_NAME ${exported}
                        LINKER_LANGUAGE CXX)
  target_include_directories(${target} PUBLIC
                             $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
                             $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
  target_include_directories(${target} SYSTEM PUBLIC
                             $<BUILD_INTERFACE:${SHARDBUS_MSGPACK_INCLUDE_DIR}>)
  target_compile_definitions(${target} PUBLIC MSGPACK_NO_BOOST)
  # The public headers stay C++20, as programs that were written for a release expect.
  target_compile_features(${target} PUBLIC cxx_std_20)
  target_link_libraries(${target} PRIVATE PkgConfig::libzmq Threads::Threads ${module_deps}
                        $<BUILD_INTERFACE:shardbus_flags>)
endforeach()
set_target_properties(shardbus PROPERTIES VERSION ${SHARDBUS_SOVERSION}.${PROJECT_VERSION}
                      SOVERSION ${SHARDBUS_SOVERSION})

include(cmake/shared.cmake)

# Tests link this to reach internals.
add_library(shardbus_all_objects INTERFACE)
target_include_directories(shardbus_all_objects INTERFACE ${PROJECT_SOURCE_DIR}/lib)
target_link_libraries(shardbus_all_objects INTERFACE shardbus_static ${module_deps}
                      PkgConfig::libzmq Threads::Threads)

include(cmake/install.cmake)
