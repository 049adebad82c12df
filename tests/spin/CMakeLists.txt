# Exhaustive searches of a model of the acknowledged close.

shardbus_python_test(spin close SCRIPT close_test.py FULL BUSY COST 120)
