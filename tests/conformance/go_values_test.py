"""Runs the Go tests of values and stored data. go_test.py repeats them under the race detector."""

import pathlib

import pytest
from toolchain import ROOT, run


@pytest.mark.parametrize(("module", "prefix"), [
    (ROOT / "bindings/go", "Test"), (pathlib.Path(__file__).parent / "go", "TestValues")],
    ids=["units", "applications"])
def test_go_values_come_back_or_are_refused(module: pathlib.Path, prefix: str) -> None:
    # Optimising the tests would take longer than running them.
    output = run("go", "test", "-gcflags=-N -l -dwarf=false", "-vet=off", "-count=1", "-v",
                 f"-run=^{prefix}", ".", cwd=module)
    assert f"--- PASS: {prefix}" in output
