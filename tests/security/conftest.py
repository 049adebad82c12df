import pathlib
import sys

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS / "support"), str(TESTS.parent / "bindings/python")]


def pytest_configure(config):
    config.addinivalue_line("markers", "full: runs only in tests/run --full")
