# Debian packages, one for each install component. This only writes CPackConfig.cmake: the tools
# that packaging needs are looked for when cpack runs, and `cmake --install` is not affected.

get_target_property(soversion shardbus SOVERSION)

# The systems that get the packages have an older C++ runtime than the compiler. This folder has
# links to the compiler's, and its licence, for these packages and for those of bin/package.
set(runtime ${PROJECT_BINARY_DIR}/gcc-runtime)
set(as_the_linker PATHS ${CMAKE_CXX_IMPLICIT_LINK_DIRECTORIES} NO_DEFAULT_PATH
    NO_CMAKE_FIND_ROOT_PATH NO_CACHE)
find_file(libgcc libgcc.a ${as_the_linker})
string(REGEX REPLACE ".*/([^/]+)/libgcc.a$" "\\1" gcc_version ${libgcc})
configure_file(gcc-runtime.txt.in ${runtime}/gcc-runtime.txt @ONLY)
foreach(name IN ITEMS libstdc++.so.6 libgcc_s.so.1)
  unset(found)
  find_file(found ${name} ${as_the_linker})
  string(REPLACE ".so" "-shardbus.so" alias ${name})  # stage.cmake says why
  file(REMOVE ${runtime}/${name} ${runtime}/${alias})
  if(found)
    file(CREATE_LINK ${found} ${runtime}/${name} SYMBOLIC)
    file(CREATE_LINK ${name} ${runtime}/${alias} SYMBOLIC)
  endif()
endforeach()

set(CPACK_GENERATOR DEB)
set(CPACK_VERBATIM_VARIABLES ON)
# The project has no mail address. Whoever distributes packages overrides this with cpack -D.
set(CPACK_PACKAGE_CONTACT "shardbus project <packages@shardbus.invalid>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "")  # or it would be the summary of every package
set(CPACK_PACKAGE_DIRECTORY ${PROJECT_BINARY_DIR}/packages)
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_RELEASE 1)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_ENABLE_COMPONENT_DEPENDS ON)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS ${CMAKE_LIBRARY_OUTPUT_DIRECTORY} ${runtime})
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS_POLICY ">=")

set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_SOURCE_DIR}/stage.cmake)
set(CPACK_SHARDBUS_LIBDIR ${CMAKE_INSTALL_LIBDIR})
set(CPACK_SHARDBUS_ARCHITECTURE ${CMAKE_LIBRARY_ARCHITECTURE})
set(CPACK_SHARDBUS_PROGRAMS ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set(CPACK_SHARDBUS_RUNTIME ${runtime})
set(CPACK_SHARDBUS_SOVERSION ${soversion})

# shardbus_package(<component> NAME n SECTION s SUMMARY s TEXT t [NEEDS component ...]
#                  [DEPENDS package ...] [CONTROL file ...])
macro(shardbus_package component)
  cmake_parse_arguments(arg "" "NAME;SECTION;SUMMARY;TEXT" "NEEDS;DEPENDS;CONTROL" ${ARGN})
  string(TOUPPER ${component} key)
  list(APPEND CPACK_COMPONENTS_ALL ${component})
  list(TRANSFORM arg_CONTROL PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/debian/)
  list(JOIN arg_DEPENDS ", " CPACK_DEBIAN_${key}_PACKAGE_DEPENDS)
  set(CPACK_COMPONENT_${key}_DEPENDS ${arg_NEEDS})
  set(CPACK_DEBIAN_${key}_PACKAGE_NAME ${arg_NAME})
  set(CPACK_DEBIAN_${key}_PACKAGE_SECTION ${arg_SECTION})
  set(CPACK_DEBIAN_${key}_PACKAGE_SOURCE ${PROJECT_NAME})
  set(CPACK_DEBIAN_${key}_PACKAGE_CONTROL_EXTRA ${arg_CONTROL})
  set(CPACK_DEBIAN_${key}_DESCRIPTION "ZeroMQ message broker with entity sharding - ${arg_SUMMARY}
shardbus gives each stateful object one address in a cluster, and moves it
when nodes join or leave.

${arg_TEXT}")
endmacro()

# The library loads these on demand, so dpkg-shlibdeps does not see them.
set(database_packages "")
if(SHARDBUS_SQLITE_TARGET)
  list(APPEND database_packages libsqlite3-0)
endif()
if(SHARDBUS_POSTGRESQL_TARGET)
  list(APPEND database_packages libpq5)
endif()
set(libraries library)
shardbus_package(library NAME libshardbus${soversion} SECTION libs SUMMARY "library"
                 TEXT "This package contains the shared library for nodes and clients."
                 DEPENDS ${database_packages} CONTROL triggers)
if(TARGET shardbus_http)
  list(APPEND libraries http)
  shardbus_package(http NAME libshardbus-http${soversion} SECTION libs SUMMARY "HTTP library"
                   TEXT "This package contains the library for the gateway, metrics and traces."
                   NEEDS library CONTROL triggers)
endif()

# The public headers include msgpack; the static library and shardbus.pc need the others.
set(development_packages libmsgpack-cxx-dev libzmq3-dev)
set(optional_libraries SQLITE POSTGRESQL ZLIB)
set(optional_packages libsqlite3-dev libpq-dev zlib1g-dev)
foreach(library package IN ZIP_LISTS optional_libraries optional_packages)
  if(SHARDBUS_${library}_TARGET)
    list(APPEND development_packages ${package})
  endif()
endforeach()
shardbus_package(development NAME libshardbus-dev SECTION libdevel SUMMARY "development files"
                 TEXT "This package contains headers, the static library and build system files."
                 NEEDS ${libraries} DEPENDS ${development_packages} pkg-config)

shardbus_package(programs NAME shardbus SECTION net SUMMARY "programs"
                 TEXT "This package contains shardbusd, its systemd service and shardbusctl."
                 NEEDS ${libraries} DEPENDS adduser CONTROL conffiles postinst prerm postrm)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SUGGESTS "bash-completion, logrotate")

include(CPack)
# Without this file there is no package_source target, which would pack the build folders too.
file(REMOVE ${CPACK_SOURCE_OUTPUT_CONFIG_FILE})
