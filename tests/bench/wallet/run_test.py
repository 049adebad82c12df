"""Runs the benchmark briefly in every language, so that it cannot rot."""

import pathlib
import subprocess
import sys

import pytest
from daemons import BIN
from postgres import Postgres
from programs import PROGRAMS
from run import CASES, GOALS


def test_every_language_keeps_its_totals():
    table = subprocess.check_output(
        [sys.executable, pathlib.Path(__file__).with_name("run.py"), "--seconds", "0.1",
         "--warm-up", "0.1", "--rounds", "2"], text=True)
    rates, ratios = ([row.split() for row in one.splitlines()[2:]] for one in table.split("\n\n"))
    assert [(row[1], row[3]) for row in rates] == [
        (name, case) for name in PROGRAMS for case in CASES]
    assert [(row[1], row[3]) for row in ratios] == list(GOALS)


def test_every_language_is_compared_with_a_release():
    table = subprocess.check_output(
        [sys.executable, pathlib.Path(__file__).with_name("compare.py"), "--seconds", "0.1",
         "--warm-up", "0.1", "--rounds", "2", "--release-bin", BIN], text=True)
    assert [(row.split()[1], row.split()[3]) for row in table.splitlines()[2:]] == [
        *((name, part) for name in PROGRAMS for part in ("worker", "client")),
        ("cpp", "node")]


@pytest.mark.parametrize("name", PROGRAMS)
def test_a_wrong_total_fails_the_run(name):
    with Postgres() as database:
        database.sql("CREATE TABLE wallets AS SELECT id, (id / 999)::bigint AS total "
                     "FROM generate_series(0, 999) AS id")
        done = subprocess.run([*PROGRAMS[name](), "sql", database.url], input="", text=True,
                              capture_output=True, check=False)
    assert done.returncode != 0
    assert "wallet 999 has 1 after 0 writes" in done.stderr
