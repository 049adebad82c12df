# The web console in headless Chromium, served by real nodes.
if(SHARDBUS_BUILD_TOOLS AND SHARDBUS_HTTP)
  set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
  shardbus_python_test(console pages REST *_test.py COST 20)
endif()
