# Installation: headers, both libraries, a CMake package and a pkg-config file.
# The static targets are a component of their own, because only they need our dependencies again.

include(CMakePackageConfigHelpers)
set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/shardbus)
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME ${development_component})

if(EXISTS ${PROJECT_SOURCE_DIR}/include)
  install(DIRECTORY ${PROJECT_SOURCE_DIR}/include/ DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}
          FILES_MATCHING PATTERN "*.hpp" PATTERN "*.h" PATTERN "*.def" PATTERN "*.inc")
endif()
install(TARGETS shardbus EXPORT shardbusTargets
        LIBRARY COMPONENT ${library_component} NAMELINK_COMPONENT ${development_component})
install(TARGETS shardbus_c_0_2 LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR}
        COMPONENT ${library_component})
# C++ programs of 0.2.0 need its real library, so a link to that stays.
string(CONFIGURE [[
  cmake_path(APPEND CMAKE_INSTALL_PREFIX "@CMAKE_INSTALL_LIBDIR@" libshardbus.so.6
             OUTPUT_VARIABLE link)
  if(NOT EXISTS "$ENV{DESTDIR}${link}")
    file(CREATE_LINK $<TARGET_FILE_NAME:shardbus_c_0_2> "$ENV{DESTDIR}${link}" SYMBOLIC)
    list(APPEND CMAKE_INSTALL_MANIFEST_FILES "${link}")
  endif()]] link_unless_taken @ONLY)
install(CODE "${link_unless_taken}" COMPONENT ${library_component})
install(TARGETS shardbus_static EXPORT shardbusStaticTargets)
install(EXPORT shardbusTargets NAMESPACE shardbus:: DESTINATION ${package_dir})
install(EXPORT shardbusStaticTargets NAMESPACE shardbus:: DESTINATION ${package_dir})
if(TARGET shardbus_http)
  install(TARGETS shardbus_http EXPORT shardbusHttpTargets
          LIBRARY COMPONENT ${http_component} NAMELINK_COMPONENT ${development_component})
  install(EXPORT shardbusHttpTargets NAMESPACE shardbus:: DESTINATION ${package_dir})
endif()

get_property(SHARDBUS_FIND_CODE GLOBAL PROPERTY SHARDBUS_FIND_CODE)
get_property(pc_requires GLOBAL PROPERTY SHARDBUS_PC_REQUIRES)
list(JOIN pc_requires ", " SHARDBUS_PC_REQUIRES)
get_property(pc_libs GLOBAL PROPERTY SHARDBUS_PC_LIBS)
list(JOIN pc_libs " " SHARDBUS_PC_LIBS)
configure_package_config_file(${CMAKE_CURRENT_LIST_DIR}/shardbusConfig.cmake.in
                              ${CMAKE_CURRENT_BINARY_DIR}/shardbusConfig.cmake
                              INSTALL_DESTINATION ${package_dir})
# Programs written against one release build with every later one, so any older request is met.
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/shardbusConfigVersion.cmake
                                 COMPATIBILITY AnyNewerVersion)
# The library folder may be several levels below the prefix, as in lib/x86_64-linux-gnu.
cmake_path(RELATIVE_PATH CMAKE_INSTALL_PREFIX BASE_DIRECTORY ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig
           OUTPUT_VARIABLE SHARDBUS_PC_PREFIX)
configure_file(${CMAKE_CURRENT_LIST_DIR}/shardbus.pc.in ${CMAKE_CURRENT_BINARY_DIR}/shardbus.pc
               @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/shardbusConfig.cmake
              ${CMAKE_CURRENT_BINARY_DIR}/shardbusConfigVersion.cmake
        DESTINATION ${package_dir})
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/shardbus.pc
        DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
