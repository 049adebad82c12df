# What bin/monitoring ships, checked with promtool and with a real Prometheus.
shardbus_python_test(monitoring rules SCRIPT rules_test.py)
if(SHARDBUS_BUILD_TOOLS AND SHARDBUS_HTTP)
  set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
  shardbus_python_test(monitoring scrape SCRIPT labels_test.py scrape_test.py
                       subscription_gauges_test.py)
endif()
