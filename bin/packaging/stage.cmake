# Run by cpack after it has installed the components: turns a relocatable installation into Debian's
# layout. So any build folder can be packaged, whatever prefix it was configured for.

cmake_policy(VERSION 3.25)
if(NOT CPACK_GENERATOR STREQUAL "DEB")
  return()
endif()

set(here ${CMAKE_CURRENT_LIST_DIR})
set(multiarch lib/${CPACK_SHARDBUS_ARCHITECTURE})

# Without dpkg-shlibdeps, CPack would quietly write packages that lack their dependencies.
foreach(tool IN ITEMS dpkg-shlibdeps file gzip python3)
  find_program(path_of_${tool} ${tool})
  if(NOT path_of_${tool})
    message(FATAL_ERROR "Packaging needs ${tool}: apt-get install dpkg-dev file python3")
  endif()
endforeach()

function(add_file source destination)
  cmake_path(GET destination PARENT_PATH folder)
  file(MAKE_DIRECTORY ${folder})
  file(COPY_FILE ${source} ${destination})
endfunction()

function(compress)
  execute_process(COMMAND gzip -9n ${ARGN} COMMAND_ERROR_IS_FATAL ANY)
endfunction()

function(replace_in file pattern replacement)
  file(READ ${file} text)
  string(REGEX REPLACE "${pattern}" "${replacement}" text "${text}")
  file(WRITE ${file} "${text}")
endfunction()

function(move_to_multiarch usr)
  if(EXISTS ${usr}/${CPACK_SHARDBUS_LIBDIR} AND NOT CPACK_SHARDBUS_LIBDIR STREQUAL multiarch)
    file(RENAME ${usr}/${CPACK_SHARDBUS_LIBDIR} ${usr}/moving)
    file(MAKE_DIRECTORY ${usr}/lib)
    file(RENAME ${usr}/moving ${usr}/${multiarch})
  endif()
endfunction()

function(remove_run_paths usr)
  file(GLOB binaries ${usr}/bin/* ${usr}/${multiarch}/*.so.*)
  foreach(binary IN LISTS binaries)
    if(NOT IS_SYMLINK ${binary})
      file(RPATH_REMOVE FILE ${binary})
    endif()
  endforeach()
endfunction()

# These files derive the prefix from their own path, which fails in the multiarch folder and when
# they are found through the /lib symlink.
function(pin_prefix usr)
  file(GLOB exports ${usr}/${multiarch}/cmake/shardbus/*Targets*.cmake)
  foreach(export IN LISTS exports)
    replace_in(${export} "\\\${_IMPORT_PREFIX}/${CPACK_SHARDBUS_LIBDIR}/" "/usr/${multiarch}/")
    replace_in(${export} "\\\${_IMPORT_PREFIX}/" "/usr/")
  endforeach()
  set(pc ${usr}/${multiarch}/pkgconfig/shardbus.pc)
  replace_in(${pc} "prefix=[^\n]*" "prefix=/usr")
  replace_in(${pc} "libdir=[^\n]*" "libdir=\${prefix}/${multiarch}")
endfunction()

function(add_documents folder)
  add_file(${here}/debian/copyright ${folder}/copyright)
  add_file(${here}/../../CHANGELOG.md ${folder}/changelog)
  string(TIMESTAMP date "%a, %d %b %Y %H:%M:%S +0000" UTC)
  configure_file(${here}/debian/changelog.in ${folder}/changelog.Debian @ONLY)
  compress(${folder}/changelog ${folder}/changelog.Debian)
endfunction()

# Header-only libraries are compiled into the binaries, so their licences must go along.
function(add_third_party_notices folder)
  file(STRINGS ${here}/header-only.txt packages)
  foreach(package IN LISTS packages)
    if(EXISTS /usr/share/doc/${package}/copyright)
      add_file(/usr/share/doc/${package}/copyright ${folder}/third-party/${package}.txt)
    endif()
  endforeach()
endfunction()

function(add_service root)
  add_file(${here}/shardbusd.toml ${root}/etc/shardbus/shardbusd.toml)
  add_file(${here}/logrotate ${root}/etc/logrotate.d/shardbus)
  foreach(unit IN ITEMS shardbusd.service shardbus-backup.service shardbus-backup.timer)
    add_file(${here}/${unit} ${root}/usr/lib/systemd/system/${unit})
  endforeach()
  add_file(${here}/prepare-keys ${root}/usr/libexec/shardbus/prepare-keys)
endfunction()

function(add_manuals share)
  execute_process(COMMAND python3 -B ${here}/manuals/generate.py ${CPACK_SHARDBUS_PROGRAMS} ${share}
                  COMMAND_ERROR_IS_FATAL ANY)
  file(GLOB pages ${share}/man/man1/*.1)
  compress(${pages})
endfunction()

foreach(component IN LISTS CPACK_COMPONENTS_ALL)
  string(TOUPPER ${component} key)
  set(root ${CPACK_TEMPORARY_DIRECTORY}/${component})
  move_to_multiarch(${root}/usr)
  remove_run_paths(${root}/usr)
  set(documents ${root}/usr/share/doc/${CPACK_DEBIAN_${key}_PACKAGE_NAME})
  add_documents(${documents})
  if(component STREQUAL "library")
    add_third_party_notices(${documents})
    # The package libshardbus6 owns this name. Without that package, ldconfig makes the link.
    file(REMOVE ${root}/usr/${multiarch}/libshardbus.so.6)
  elseif(component STREQUAL "development")
    pin_prefix(${root}/usr)
  elseif(component STREQUAL "programs")
    add_service(${root})
    add_manuals(${root}/usr/share)
  endif()
  # The umask of whoever builds must not reach the package.
  execute_process(COMMAND chmod -R u=rwX,go=rX ${root} COMMAND_ERROR_IS_FATAL ANY)
endforeach()
