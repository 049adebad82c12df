import contextlib
import pathlib
import sys

import pytest

HERE = pathlib.Path(__file__).parent
for folder in (HERE, HERE.parent / "support", HERE.parents[1] / "bindings/python"):
    sys.path.insert(0, str(folder))

import network as networks  # noqa: E402  (from the folders above)


def pytest_configure(config):
    config.addinivalue_line("markers", "full: runs only in tests/run --full")
    config.addinivalue_line("markers", "alone: asserts on time, so no other test runs beside it")


@pytest.fixture(name="network")
def fixture_network():
    """A network in which single ways can be cut; skips where none can be had."""
    with contextlib.ExitStack() as stack:
        network, why = networks.open_network(stack)
        if network is None:
            pytest.skip(f"no network namespaces here: {why}")
        yield network
