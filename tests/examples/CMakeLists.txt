# Every example is built, and does what its first comment says.

if(SHARDBUS_BUILD_EXAMPLES)
  shardbus_python_test(examples all SCRIPT examples_test.py
                       NEEDS shardbusd shardbusctl example_counter example_chat_room example_host
                             example_shop example_bank)
  # The program of the README listens on the default port.
  set_tests_properties(examples.all PROPERTIES RESOURCE_LOCK default_port)
endif()
