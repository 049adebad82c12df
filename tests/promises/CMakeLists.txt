# What README.md and PROTOCOL.md promise and no other test holds, and the index of all promises.
shardbus_python_test(promises index SCRIPT index_test.py)
if(SHARDBUS_BUILD_TOOLS)
  set(SHARDBUS_SCRIPT_NEEDS shardbusd shardbusctl)
  foreach(part IN ITEMS sessions workers cluster admin)
    shardbus_python_test(promises ${part} SCRIPT ${part}_test.py)
  endforeach()
  shardbus_python_test(promises expiry SCRIPT expiry_test.py FULL)
endif()
