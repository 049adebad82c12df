"""Runs the benchmark briefly, so that it cannot rot."""

import pathlib
import subprocess
import sys


def test_every_case_keeps_its_totals():
    table = subprocess.check_output(
        [sys.executable, pathlib.Path(__file__).with_name("python.py"), "--seconds", "0.1"],
        text=True)
    cases = [row.split()[1] for row in table.splitlines()[2:]]
    assert cases == ["asyncpg", "async", "def", "retry"] * 2
