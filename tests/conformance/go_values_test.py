"""Runs the Go tests of values and durable turns. go_test.py adds the race detector."""

import pathlib
import re

import pytest
from runners import language
from toolchain import ROOT, run


@pytest.mark.parametrize(("module", "prefix"), [
    # tests/tidy also runs these whenever the package has changed.
    pytest.param(ROOT / "bindings/go", "Test", marks=pytest.mark.full),
    (pathlib.Path(__file__).parent / "go", "TestValues"),
    (pathlib.Path(__file__).parent / "go", "TestTurns"),
    (pathlib.Path(__file__).parent / "go", "Test(Slots|Overload|Closing|Enqueue|Causes|Follow)"),
    (pathlib.Path(__file__).parent / "go", "Test(ADefined|AddedState|ARenamed)")],
    ids=["units", "applications", "turns", "sessions", "releases"])
def test_go_stores_what_it_acknowledges(module: pathlib.Path, prefix: str) -> None:
    go = language("go")
    go.build()  # fills Go's cache, so that two tests never compile the package at once
    output = run("go", "test", *go.QUICK_FLAGS, "-vet=off", "-count=1", "-v", f"-run=^{prefix}",
                 ".", cwd=module, env=go.QUICK)
    assert re.search(f"--- PASS: {prefix}", output)
