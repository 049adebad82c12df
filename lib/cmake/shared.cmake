# What only the shared libraries need: their exports, and what they load on demand.

set(loader ${PROJECT_SOURCE_DIR}/lib/loader)

function(shardbus_exports target)
  foreach(script IN ITEMS exports.map ${ARGN})
    target_link_options(${target} PRIVATE LINKER:--version-script=${loader}/${script})
    set_property(TARGET ${target} APPEND PROPERTY LINK_DEPENDS ${loader}/${script})
  endforeach()
  # A name lookup may outlast its node, and threads keep caches, so dlclose must leave the code.
  target_link_options(${target} PRIVATE LINKER:-z,nodelete)
endfunction()

shardbus_exports(shardbus c_versions.map)
if(TARGET shardbus_http)
  shardbus_exports(shardbus_http)
endif()

# These sources define all that we call of a database's library, so the linker drops that library.
set(drivers postgresql sqlite)
set(driver_modules libpq sqlite3)
foreach(driver module IN ZIP_LISTS drivers driver_modules)
  string(TOUPPER ${driver} name)
  if(SHARDBUS_${name}_TARGET)
    get_target_property(files PkgConfig::${module} INTERFACE_LINK_LIBRARIES)
    if(files MATCHES "^[^;]*\\.so(;|$)")
      target_sources(shardbus PRIVATE ${loader}/${driver}.cpp)
    endif()
  endif()
endforeach()
target_include_directories(shardbus PRIVATE ${PROJECT_SOURCE_DIR}/lib)
target_link_options(shardbus PRIVATE LINKER:--as-needed)
target_link_libraries(shardbus PRIVATE ${CMAKE_DL_LIBS})

# Its version is below that of the real libshardbus.so.6, which ldconfig therefore prefers.
add_library(shardbus_c_0_2 MODULE ${loader}/c_api_0_2.cpp)
set_target_properties(shardbus_c_0_2 PROPERTIES OUTPUT_NAME shardbus SUFFIX .so.6.0.0)
target_include_directories(shardbus_c_0_2 PRIVATE ${PROJECT_SOURCE_DIR}/include
                           ${PROJECT_SOURCE_DIR}/lib)
target_compile_definitions(shardbus_c_0_2 PRIVATE
                           SHARDBUS_CURRENT_SONAME="libshardbus.so.${SHARDBUS_SOVERSION}")
target_link_libraries(shardbus_c_0_2 PRIVATE shardbus_flags ${CMAKE_DL_LIBS})
target_link_options(shardbus_c_0_2 PRIVATE LINKER:-soname,libshardbus.so.6)
shardbus_exports(shardbus_c_0_2)
add_custom_command(TARGET shardbus_c_0_2 POST_BUILD
                   COMMAND ${CMAKE_COMMAND} -E create_symlink $<TARGET_FILE_NAME:shardbus_c_0_2>
                           $<TARGET_FILE_DIR:shardbus_c_0_2>/libshardbus.so.6 VERBATIM)
add_dependencies(shardbus shardbus_c_0_2)
