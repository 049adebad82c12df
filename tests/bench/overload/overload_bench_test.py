"""Checks the benchmark's arithmetic, and runs it briefly so that it cannot rot."""

import pathlib
import subprocess
import sys
from xml.etree import ElementTree

import pytest
from backlog import SOURCES
from open_loop import CASES
from outcomes import ANSWERED, OVERLOADED, Outcome, answer_rate, prompt_share


def test_only_answers_within_the_period_count():
    outcomes = [Outcome(0, ended, ANSWERED) for ended in (0.5, 1, 2, 2.5, 3.5)]
    assert answer_rate([*outcomes, Outcome(1, 2, OVERLOADED)], 1, 3) == 1.5


def test_a_timeout_or_another_error_is_a_late_refusal():
    assert prompt_share([Outcome(0, 0.01, ANSWERED)]) is None
    assert prompt_share([Outcome(0, 0.01, ANSWERED), Outcome(0, 0.01, OVERLOADED),
                         Outcome(0, 0.2, OVERLOADED), Outcome(0, 5, "timeout"),
                         Outcome(0, 0.01, "store_unavailable")]) == 0.25


@pytest.mark.full
def test_every_case_keeps_its_totals_and_is_drawn(tmp_path):
    output = subprocess.check_output(
        [sys.executable, pathlib.Path(__file__).with_name("run.py"), "--seconds=1", "--warm-up=1",
         "--deadline=1", "--loads=2", "--backlog=500", "--plot", tmp_path / "plot.svg"], text=True)
    tables = output.strip().split("\n\n")[1:]
    assert [[row.split()[1] for row in table.splitlines()[2:]] for table in tables] == [
        list(CASES), list(CASES), list(SOURCES)]
    words = set(ElementTree.parse(tmp_path / "plot.svg").getroot().itertext())
    assert words >= {case.title for case in CASES.values()}
