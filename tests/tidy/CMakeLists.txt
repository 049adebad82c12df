# The project's rules as tests: each prints what breaks a rule and what to do about it.
# Each can be run by hand too: /usr/bin/python3 tests/tidy/check_sizes.py

foreach(rule IN ITEMS layers sizes format places errors peers python javascript)
  shardbus_command_test(tidy ${rule} TIMEOUT 1800 COMMAND ${SHARDBUS_PYTHON} check_${rule}.py)
endforeach()
shardbus_command_test(tidy headers TIMEOUT 1800 COMMAND ${SHARDBUS_PYTHON} check_headers.py)
shardbus_command_test(tidy headers_all FULL TIMEOUT 1800 SLOTS 4
                      COMMAND ${SHARDBUS_PYTHON} check_headers.py --all)
shardbus_command_test(tidy clang_tidy TIMEOUT 3600 SLOTS 4
                      COMMAND ${SHARDBUS_PYTHON} check_clang_tidy.py)
shardbus_command_test(tidy clang_tidy_all FULL TIMEOUT 3600 SLOTS 4
                      COMMAND ${SHARDBUS_PYTHON} check_clang_tidy.py --all)
shardbus_python_test(tidy self SCRIPT tidy_test.py)
shardbus_python_test(tidy docs SCRIPT docs_test.py)
shardbus_python_test(tidy linters SCRIPT linters_test.py TIMEOUT 600)
shardbus_python_test(tidy count_cases SCRIPT count_cases_test.py)
# Whichever comes first installs the linters.
set_tests_properties(tidy.python tidy.javascript tidy.linters PROPERTIES RESOURCE_LOCK linters
                     COST 20)
