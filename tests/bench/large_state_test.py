"""Runs the benchmark briefly, so that it cannot rot."""

import pathlib
import subprocess
import sys


def test_many_changes_leave_few_stored_bytes():
    table = subprocess.check_output(
        [sys.executable, pathlib.Path(__file__).with_name("large_state.py"), "--seconds", "0.1",
         "--entries", "2000", "--changes", "10000"], text=True)
    for row in table.replace(",", "").splitlines()[-4:]:
        state, patches = map(int, row.split("|")[3:5])
        assert patches <= 2 * state < 64_000
