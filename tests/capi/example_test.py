"""The C example compiles strictly, keeps its total, and is clean under AddressSanitizer."""

import os
import subprocess
from pathlib import Path

SOURCE = Path(os.environ["SHARDBUS_SOURCE_DIR"])
LIBRARY = os.environ["SHARDBUS_LIB_DIR"]


def test_the_example_counts_across_restarts(tmp_path):
    sanitizer = "thread" if os.environ["SHARDBUS_SANITIZER"] == "thread" else "address,undefined"
    program = tmp_path / "counter"
    strict = ["-std=c99", "-Wall", "-Wextra", "-Wpedantic", "-Wconversion", "-Werror"]
    subprocess.run(
        ["cc", *strict, f"-fsanitize={sanitizer}", "-fno-sanitize-recover=all", "-o", program]
        + [f"-I{SOURCE}/include", SOURCE / "examples/c_counter/counter.c"]
        + [f"-L{LIBRARY}", f"-Wl,-rpath,{LIBRARY}", "-lshardbus"],
        check=True,
    )
    store = f"sqlite:{tmp_path}/counters.db"
    for total in ("3\n", "6\n"):
        run = subprocess.run([program, store], capture_output=True, text=True, check=False)
        assert (run.returncode, run.stdout) == (0, total), run.stderr
    run = subprocess.run([program, "nonsense:"], capture_output=True, text=True, check=False)
    assert run.returncode == 1
    assert run.stderr.startswith("invalid_argument: ")
