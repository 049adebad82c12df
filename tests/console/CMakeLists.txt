# The web console in headless Chromium, served by real nodes.
if(SHARDBUS_BUILD_TOOLS AND SHARDBUS_HTTP)
  set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
  shardbus_python_test(console panels SCRIPT panels_test.py COST 25)
  shardbus_python_test(console faults SCRIPT faults_test.py ARGS -m "not full" COST 15)
  shardbus_python_test(console faults_full SCRIPT faults_test.py ARGS -m full FULL)
  shardbus_python_test(console scale SCRIPT scale_test.py FULL)
  shardbus_python_test(console token SCRIPT token_test.py FULL)
endif()
