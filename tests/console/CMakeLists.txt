# The web console in headless Chromium, served by real nodes.
if(SHARDBUS_BUILD_TOOLS AND SHARDBUS_HTTP)
  set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
  shardbus_python_test(console pages REST *_test.py COST 20)
  # A browser keeps its connections for so long that TSan forgets the stacks that tsan.supp names.
  set_tests_properties(console.pages PROPERTIES
                       ENVIRONMENT_MODIFICATION TSAN_OPTIONS=string_append::history_size=7)
endif()
