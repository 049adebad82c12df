# What README.md and PROTOCOL.md promise and no other test holds, and the index of all promises.
shardbus_python_test(promises index SCRIPT index_test.py)
if(SHARDBUS_BUILD_TOOLS)
  set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
  shardbus_python_test(promises claims REST *_test.py)
endif()
