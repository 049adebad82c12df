# The tutorials, run from their own text, and the generated C++ reference.

shardbus_python_test(manual tutorial SCRIPT tutorial_test.py NEEDS shardbusd shardbusctl)
shardbus_python_test(manual reference SCRIPT reference_test.py FULL BUSY)
# The reader's program is built without a sanitizer, so it cannot link to a library that has one.
if(NOT SHARDBUS_SANITIZER)
  shardbus_python_test(manual cpp_tutorial SCRIPT cpp_tutorial_test.py FULL COST 60
                       NEEDS shardbus shardbus_static shardbus_http shardbusd shardbusctl)
endif()
