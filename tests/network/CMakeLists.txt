# Host names, IPv6, mapped ports and the grammar of input. All traffic stays on loopback, and every
# lookup goes to mock_dns.cpp: linked into the C++ tests, preloaded into the programs.

shardbus_test(network connections LIBS ${CMAKE_DL_LIBS}
              SOURCES connections_test.cpp mock_dns.cpp names_test.cpp)

if(SHARDBUS_BUILD_TOOLS)
  shardbus_test(network grammar PROGRAM unit_bin SOURCES grammar_test.cpp LIBS shardbus_config)

  add_library(mock_dns MODULE mock_dns.cpp)
  target_link_libraries(mock_dns PRIVATE ${CMAKE_DL_LIBS})
  set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl mock_dns)
  shardbus_python_test(network programs REST *_test.py COST 20)
endif()
