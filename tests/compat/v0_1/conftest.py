"""Selects the Python package under test and provides one broker per test file."""

import sys

import pytest

from .harness import PACKAGE, start_broker

sys.path.insert(0, str(PACKAGE))


@pytest.fixture(scope="module")
def broker():
    with start_broker("a") as started:
        yield started
