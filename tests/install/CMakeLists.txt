foreach(way IN ITEMS cmake pkg_config)
  shardbus_command_test(install ${way} TIMEOUT 180
                        NEEDS shardbus shardbus_static shardbus_http shardbusd shardbusctl
                        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_install.sh ${way}
                                ${CMAKE_BINARY_DIR} ${CMAKE_CXX_COMPILER}
                                "${SHARDBUS_SANITIZER}")
endforeach()
shardbus_python_test(install setup SCRIPT setup_test.py)
shardbus_python_test(install embedding SCRIPT embedding_test.py ARGS -k "not builds_and_runs"
                     COST 20)
shardbus_python_test(install embedded_builds SCRIPT embedding_test.py ARGS -k builds_and_runs
                     FULL SLOTS 4 TIMEOUT 1800)
