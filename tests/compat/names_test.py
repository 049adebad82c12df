"""Compares the names of the Python package and the command lines with those of the releases."""

import importlib

import names
import pytest
from listers import command_line, python
from v0_1.harness import BIN, PACKAGE


@pytest.mark.parametrize("module, file", [("shardbus", "python.txt"),
                                          ("shardbus.testing", "python_testing.txt")])
def test_python(monkeypatch, module, file):
    monkeypatch.syspath_prepend(PACKAGE)
    names.check(file, python.listing(importlib.import_module(module)))


def test_command_lines():
    names.check("command_line.txt", command_line.listing(BIN))


@pytest.mark.parametrize("later, expected", [
    ({"ask": ["0:method", "!method", "1:retry"], "tell": ["!method"]}, []),
    ({"ask": ["0:method", "method=None"]}, []),
    ({"request": ["0:method", "!method"]}, ["ask is gone"]),
    ({"ask": ["1:method", "!method"]}, ["ask has lost 0:method"]),
    ({"ask": ["0:method", "!method", "!retry"]}, ["ask now requires retry"]),
])
def test_only_additions_are_allowed(tmp_path, later, expected):
    names.write(tmp_path / "names.txt", {"ask": ["0:method", "!method"]})
    assert names.breaches(tmp_path / "names.txt", later) == expected
