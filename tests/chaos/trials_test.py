"""Every way of every fault of trials.py, once, on a cluster under load."""

import argparse
import contextlib
import os
import unittest.mock

import pytest
from driver import RATE, CannotRun, Run
from faults import TRIALS, Step

pytestmark = pytest.mark.full


def run_round(folder, step):
    options = argparse.Namespace(faults=[step.kind], nodes=3, seed=1, rate=RATE, downing=None,
                                 no_namespaces=False, patient=False)
    with contextlib.ExitStack() as stack:
        stack.enter_context(unittest.mock.patch.dict(os.environ))
        try:
            run = Run(options, folder, stack)
        except CannotRun as why:
            pytest.skip(str(why))
        run.steps = lambda _round: [step]
        run.round(1)
        return run.totals


@pytest.mark.parametrize("kind, how", [(kind, how) for kind in TRIALS for how in TRIALS[kind]])
def test_the_promises_hold(kind, how, tmp_path):
    found = run_round(tmp_path, Step(kind, (2,), how, 3, 0.5))
    assert not found.broken
    assert found.counts["ask.reply"] > 50


@pytest.mark.parametrize("kind, complaint", [("large", "of 1000000 bytes"),
                                             ("slow", "of 3000 tells")])
def test_a_lost_state_is_noticed(kind, complaint, tmp_path, monkeypatch):
    def crash(_trials, member, _seconds=0):
        member.kill()
        member.start()

    monkeypatch.setattr("trials.Trials._restart", crash)
    found = run_round(tmp_path, Step(kind, (2,), TRIALS[kind][1], 3, 0))
    assert any(complaint in text for text in found.broken), found.broken
