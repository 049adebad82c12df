"""No caller notices rolling restarts. Each variant is a run of rolling.py."""

import os

import pytest
from rolling import LANGUAGES, Figures, parse, run


def check(arguments):
    figures = Figures()
    run(parse(arguments.split()), figures)
    assert not figures.faults(), str(figures)
    assert set(figures.asks) == {"quick", "medium", "long"} and figures.tells and figures.watched
    return figures


def test_one_short_round():
    check("--rounds=1 --long-ms=300 --medium-ms=100 --rest-ms=0 --patient")


@pytest.mark.full
@pytest.mark.parametrize("arguments", [
    pytest.param("--patient", id="plain"),
    pytest.param("--patient --delay-ms=200 --pause-ms=500", id="delayed"),
    pytest.param(f"--busy={2 * len(os.sched_getaffinity(0))}", id="busy")])
def test_ten_rounds(arguments, capsys):
    figures = check(arguments)
    with capsys.disabled():
        for line in str(figures).splitlines()[len(figures.stops):]:
            print(f"\nnote: restarts with {arguments}: {line}", end="")


@pytest.mark.full
@pytest.mark.parametrize("language", [name for name in LANGUAGES if name != "python"])
def test_other_languages(language):
    check(f"--rounds=2 --long-ms=5000 --patient --language={language}")
