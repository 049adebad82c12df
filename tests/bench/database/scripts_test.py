"""Runs each benchmark briefly, so that it cannot rot. They check their own writes."""

import pathlib
import subprocess
import sys

import pytest


@pytest.mark.parametrize("command", [
    "large_neighbour.py --seconds 1 --rounds 1",
    "table_sizes.py --seconds 3 --samples 3 --delay 0.2 --timeout 30",
    "open_snapshot.py --commits 300 --samples 3"], ids=lambda command: command.partition(".")[0])
def test_it_prints_its_table(command):
    script, *options = command.split()
    table = subprocess.check_output(
        [sys.executable, pathlib.Path(__file__).with_name(script), *options], text=True)
    print(table)
    assert len(table.partition("---|\n")[2].splitlines()) == 3
