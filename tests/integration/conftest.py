import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "support"))


def pytest_configure(config):
    config.addinivalue_line("markers", "full: runs only in tests/run --full")
    config.addinivalue_line("markers", "alone: asserts on time, so no other test runs beside it")
