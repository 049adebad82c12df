# Run by cpack after it has installed the components: turns a relocatable installation into Debian's
# layout. So any build folder can be packaged, whatever prefix it was configured for.

cmake_policy(VERSION 4.4)
if(NOT CPACK_GENERATOR STREQUAL "DEB")
  return()
endif()

set(here ${CMAKE_CURRENT_LIST_DIR})
set(multiarch lib/${CPACK_SHARDBUS_ARCHITECTURE})
# No other program looks here, and each ABI version has its own, so that they install side by side.
set(runtime_folder /usr/${multiarch}/shardbus${CPACK_SHARDBUS_SOVERSION})
set(runtime_names libstdc++.so.6 libgcc_s.so.1)
list(TRANSFORM runtime_names REPLACE "\\.so" "-shardbus.so" OUTPUT_VARIABLE runtime_aliases)

# Without dpkg-shlibdeps, CPack would quietly write packages that lack their dependencies.
foreach(tool IN ITEMS dpkg-shlibdeps file gzip patchelf python3 strip)
  find_program(path_of_${tool} ${tool})
  if(NOT path_of_${tool})
    message(FATAL_ERROR "Packaging needs ${tool}; bin/packaging/build-debs installs its tools")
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

function(add_runtime root documents)
  foreach(name alias IN ZIP_LISTS runtime_names runtime_aliases)
    if(NOT EXISTS ${CPACK_SHARDBUS_RUNTIME}/${name})
      message(FATAL_ERROR "The compiler has no ${name}; build with GCC's shared runtime")
    endif()
    set(copy ${root}${runtime_folder}/${name})
    add_file(${CPACK_SHARDBUS_RUNTIME}/${name} ${copy})
    file(CHMOD ${copy} PERMISSIONS OWNER_READ OWNER_WRITE)
    execute_process(COMMAND strip --strip-unneeded ${copy} COMMAND_ERROR_IS_FATAL ANY)
    execute_process(COMMAND patchelf --set-rpath ${runtime_folder} ${copy}
                    COMMAND_ERROR_IS_FATAL ANY)
    file(CREATE_LINK ${name} ${root}${runtime_folder}/${alias} SYMBOLIC)
  endforeach()
  add_file(${CPACK_SHARDBUS_RUNTIME}/gcc-runtime.txt ${documents}/third-party/gcc-runtime.txt)
endfunction()

# A program that was linked with an earlier release loads the system's runtime before our library,
# and the loader would take that for ours, which then lacks symbols. So we ask for ours by an alias.
# It keeps its soname: where it is loaded first, as in shardbusd, it is the only one in the process.
function(use_runtime usr)
  set(replacements "")
  foreach(name alias IN ZIP_LISTS runtime_names runtime_aliases)
    list(APPEND replacements --replace-needed ${name} ${alias})
  endforeach()
  file(GLOB binaries ${usr}/bin/* ${usr}/${multiarch}/*.so.*)
  foreach(binary IN LISTS binaries)
    if(NOT IS_SYMLINK ${binary})
      file(RPATH_REMOVE FILE ${binary})
      execute_process(COMMAND patchelf ${replacements} ${binary} COMMAND_ERROR_IS_FATAL ANY)
      execute_process(COMMAND patchelf --set-rpath ${runtime_folder} ${binary}
                      COMMAND_ERROR_IS_FATAL ANY)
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

# The user's compiler may be Debian's, whose runtime lacks symbols that our libraries need.
function(link_users_with_runtime usr)
  list(TRANSFORM runtime_names PREPEND ${runtime_folder}/ OUTPUT_VARIABLE files)
  string(JOIN , option -Wl -rpath ${runtime_folder} --push-state --no-as-needed ${files}
         --pop-state)
  replace_in(${usr}/${multiarch}/pkgconfig/shardbus.pc "\nLibs: [^\n]*" "\\0 ${option}")
  set(exports shardbusTargets shardbusStaticTargets)
  set(targets shardbus::shardbus shardbus::static)
  foreach(export target IN ZIP_LISTS exports targets)
    file(APPEND ${usr}/${multiarch}/cmake/shardbus/${export}.cmake
         "set_property(TARGET ${target} APPEND PROPERTY INTERFACE_LINK_OPTIONS ${option})\n")
  endforeach()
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
  use_runtime(${root}/usr)
  set(documents ${root}/usr/share/doc/${CPACK_DEBIAN_${key}_PACKAGE_NAME})
  add_documents(${documents})
  if(component STREQUAL "library")
    add_third_party_notices(${documents})
    add_runtime(${root} ${documents})
    # The package libshardbus6 owns this name. Without that package, ldconfig makes the link.
    file(REMOVE ${root}/usr/${multiarch}/libshardbus.so.6)
  elseif(component STREQUAL "development")
    pin_prefix(${root}/usr)
    link_users_with_runtime(${root}/usr)
  elseif(component STREQUAL "programs")
    add_service(${root})
    add_manuals(${root}/usr/share)
  endif()
  # The umask of whoever builds must not reach the package.
  execute_process(COMMAND chmod -R u=rwX,go=rX ${root} COMMAND_ERROR_IS_FATAL ANY)
endforeach()
