import pathlib
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests/support"), str(ROOT / "bindings/python")]

from browser import Browser  # noqa: E402


def pytest_configure(config):
    config.addinivalue_line("markers", "full: runs only in tests/run --full")


@pytest.fixture(scope="session")
def browser():
    with Browser() as browser:
        yield browser
