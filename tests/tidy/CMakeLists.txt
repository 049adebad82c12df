# The project's rules as tests: each prints what breaks a rule and what to do about it.
# Each can be run by hand too: build/python/bin/python tests/tidy/check_sizes.py
# Those with an _all test look only at changes since linted_commit.txt, unless they get --all.

if(SHARDBUS_SANITIZER)
  message(STATUS "shardbus: the linters run in the presets without a sanitizer")
  return()
endif()

# These are too short for BUSY, with which they would hold a slot while they wait for a core.
foreach(rule IN ITEMS layers sizes format places errors error_texts peers probes)
  shardbus_command_test(tidy ${rule} COMMAND ${SHARDBUS_PYTHON} check_${rule}.py)
endforeach()
foreach(rule IN ITEMS python headers clang_tidy)
  shardbus_command_test(tidy ${rule} BUSY COMMAND ${SHARDBUS_PYTHON} check_${rule}.py)
endforeach()
foreach(rule IN ITEMS sizes format places python headers clang_tidy)
  shardbus_command_test(tidy ${rule}_all FULL ALONE
                        COMMAND ${SHARDBUS_PYTHON} check_${rule}.py --all)
endforeach()
shardbus_python_test(tidy languages SCRIPT languages_test.py BUSY COST 100)
shardbus_python_test(tidy checks SCRIPT count_cases_test.py docs_test.py linters_test.py
                     tidy_test.py version_test.py)
# Whichever comes first installs the linters.
set_tests_properties(tidy.python tidy.checks PROPERTIES RESOURCE_LOCK linters COST 20)
# These check the whole tree when their rules change, or when the history lacks the linted commit.
set_tests_properties(tidy.clang_tidy tidy.clang_tidy_all tidy.headers tidy.languages
                     PROPERTIES TIMEOUT 7200)
