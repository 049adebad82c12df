"""Runs the tests that are written in Go, under the race detector."""

import pathlib

import pytest
from toolchain import ROOT, run


@pytest.mark.parametrize("module", [ROOT / "bindings/go", pathlib.Path(__file__).parent / "go"],
                         ids=["units", "applications"])
def test_go_tests_pass_without_races(module):
    assert run("go", "test", "-race", "-count=1", ".", cwd=module).startswith("ok")
