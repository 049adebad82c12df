foreach(way IN ITEMS cmake cmake_components pkg_config)
  set(when FULL BUSY)
  if(way STREQUAL "cmake")
    set(when COST 15)
  endif()
  shardbus_command_test(install ${way} ${when}
                        NEEDS shardbus shardbus_static shardbus_http shardbusd shardbusctl
                        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_install.sh ${way}
                                ${CMAKE_BINARY_DIR} ${CMAKE_CXX_COMPILER}
                                "${SHARDBUS_SANITIZER}")
endforeach()
shardbus_python_test(install setup SCRIPT embedding_test.py setup_test.py COST 20)

if(NOT EXISTS /etc/debian_version OR SHARDBUS_SANITIZER)
  message(STATUS "shardbus: the packages are tested only on Debian and without sanitizers")
  return()
endif()
set(SHARDBUS_SCRIPT_NEEDS shardbus shardbus_static shardbus_http shardbusd shardbusctl)
shardbus_python_test(install packages SCRIPT packages_test.py manuals_test.py COST 20)
shardbus_python_test(install clean_root SCRIPT clean_root_test.py FULL COST 200)
shardbus_python_test(install containers SCRIPT containers_test.py FULL COST 100)
shardbus_python_test(install archive SCRIPT archive_test.py COST 20)
shardbus_python_test(install first_ask SCRIPT first_ask_test.py ARGS -s FULL COST 400)
set(SHARDBUS_SCRIPT_NEEDS "")
shardbus_python_test(install arm64 SCRIPT arm64_test.py ARGS -s NEEDS shardbusd FULL ALONE)
shardbus_python_test(install current SCRIPT current_test.py FULL ALONE)
set_tests_properties(install.arm64 install.current PROPERTIES TIMEOUT 10800)
# They share the cached Debian root and its downloads.
set_tests_properties(install.clean_root install.containers install.first_ask
                     PROPERTIES RESOURCE_LOCK debian_root)
